// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    import MutationSwitch
    import FencedStorage
    import SessionManagement

    extension ServerPlan.Mistake {
        /// Has the decisions of this process be made with the mistake.
        func plant() {
            switch self {
            case .wholeSessionWritten: break
            case .tokenComparedAtWrite: plantedBug = .tokenAdmittedWithChanges
            case .signInForwarded: plantedBug = .signInForwarded
            }
        }

        /// A store that keeps whatever it is given; nil where the mistake is not one of the store.
        func store(_ url: String) async throws -> SessionStore? {
            guard self == .wholeSessionWritten else { return nil }
            var scripts = RedisSessionScripts()
            let comparison = "~= version then return 0 end"
            precondition(scripts.write.contains(comparison), "the script compares versions in other words")
            scripts.write = scripts.write.replacing(comparison, with: "== false then return 0 end")
            let server = try RedisDataServer(url, for: "sessions", configuration: .init(name: "sessions"))
            return SessionStore(RedisSessionStorage(server, scripts: scripts))
        }
    }

#endif
