// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import TaskScheduling

extension StoreDiagnosis {
    /// Checks a store for every use case that has data in it, without writing.
    package init(of url: StoreURL, beside nodes: LockNodes, connect: () async throws -> StoreConnection) async {
        self.init(store: url.description)
        var redis: RedisDataServer?
        do {
            let connection: StoreConnection = try await connect()
            if case .redis(let server, _) = connection { redis = server }
            var found: [StoreContents] = []
            for kind in StoreContents.allCases where try await connection.hasAccessible(kind) { found.append(kind) }
            contents = found.map(\.rawValue)
            // Sessions in Redis are not permanent, because no key remains after they expire.
            permanentContentCount = found.count { redis == nil || $0 != .sessions }
            switch connection {
            case .sql(let database):
                try await examine(
                    database,
                    file: url.file,
                    schemas: StoreContents.allCases.map { ($0.rawValue, $0.schema) }
                )
            case .redis(let server, let text):
                try await examine(
                    server,
                    beside: nodes,
                    hasKeysThatExpire: found != [.ledger],
                    keys: Array(StoreContents.redisKeys.values)
                )
                if found.contains(.ledger) { findings += await Self.schemaFindings(ofLedger: text) }
            }
        } catch  where redis?.connection.hasSkippedWrites == true {
            findings = [Self.skippedWrites]
        } catch {
            findings = [
                .fail(
                    .answers,
                    CommandFailure.text(of: error),
                    (error as? StorageError)?.rejectionMessage == nil
                        ? "start it, or correct its URL; services that use it are blocked until then"
                        : "correct its URL, or this user's permissions"
                )
            ]
        }
    }

    /// Checks a store like `init(of:beside:connect:)`, and also opens its modules and reports its size.
    ///
    /// These checks read much of the store, so they are too slow to be polled.
    package static func thorough(of url: StoreURL, beside nodes: LockNodes) async -> StoreDiagnosis {
        var connection: StoreConnection?
        var diagnosis: StoreDiagnosis = await StoreDiagnosis(of: url, beside: nodes) {
            let opened: StoreConnection = try await url.connect()
            connection = opened
            return opened
        }
        guard let connection, !diagnosis.findings.contains(where: \.stopsWork) else { return diagnosis }
        let modules: [StoreContents] = diagnosis.contents.compactMap(StoreContents.init)
        if let failure = await firstFailure(toOpen: modules, in: connection) {
            diagnosis.findings = diagnosis.findings.filter { $0.need != .schemas } + [failure]
        }
        do {
            diagnosis.findings.append(try await size(of: connection, schemas: modules.map(\.schema)))
        } catch {
            diagnosis.findings.append(.unknown(.size, CommandFailure.text(of: error)))
        }
        return diagnosis
    }

    private static func firstFailure(toOpen modules: [StoreContents], in connection: StoreConnection) async -> Finding?
    {
        for module in modules {
            do {
                // A user needs no access to the modules of others, and the check of its privileges reports gaps.
                guard try await connection.mayRead(module) else { continue }
                try await connection.open(module)
                guard module == .ledger, let name = try await connection.ledger().outdatedSchedulers().first else {
                    continue
                }
                return .fail(
                    .schemas,
                    "the tasks of the scheduler \"\(name)\" have an earlier format, so no worker of this release runs them",
                    "stop the workers of the earlier release, and run `redlock store migrate`"
                )
            } catch {
                return .fail(
                    .schemas,
                    "\(module.rawValue) cannot be opened: \(CommandFailure.text(of: error))",
                    "correct that cause, or restore the whole store from a backup"
                )
            }
        }
        return nil
    }

    /// Checks that this version can read a Redis ledger; other errors are left to the other checks.
    private static func schemaFindings(ofLedger url: String) async -> [Finding] {
        do {
            _ = try await ScheduleLedger.redis(url)
            return [.pass(.schemas, "this version reads the ledger")]
        } catch let error as StorageError where error.code == .newerSchema {
            return [.fail(.schemas, "a newer version created the ledger", "update this program")]
        } catch {
            return []
        }
    }
}
