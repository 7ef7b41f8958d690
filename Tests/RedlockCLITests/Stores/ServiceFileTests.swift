// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL
    import FencedStorage
    import Foundation
    import TestSupport
    import Testing

    @Suite(.timeLimit(.minutes(3)))
    struct ServiceFileTests {
        @Test func aServiceFindsThePrimaryUnlessItChoosesOtherwise() async throws {
            try await withPostgreSQL { primary in
                try await withPostgreSQL(standbyOf: primary) { standby in
                    try await withFolder { folder in
                        let servers =
                            "host=127.0.0.1,127.0.0.1\nport=\(standby.port),\(primary.port)\nuser=redlock\ndbname=postgres\n"
                        try "[shop]\n\(servers)[reports]\n\(servers)target_session_attrs=any\n".write(
                            to: folder.appending(path: "pg_service.conf"),
                            atomically: true,
                            encoding: .utf8
                        )
                        for (store, service, verdict) in [
                            ("service=shop", "reports", "it is the primary"),
                            ("postgresql://", "shop", "it is the primary"),
                            ("postgresql:///?service=reports", "shop", "it is a standby"),
                        ] {
                            let result = try await Executable.Running(
                                ["doctor", "--store", store],
                                environment: Executable.environment(
                                    [],
                                    ["PGSYSCONFDIR": folder.path, "PGSERVICE": service]
                                )
                            ).result()
                            #expect(result.output.contains(verdict), "\(store): \(result)")
                        }
                    }
                }
            }
        }
    }
#endif
