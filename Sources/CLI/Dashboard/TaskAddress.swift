// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import TaskScheduling

/// Identifies a scheduled task in links and forms.
struct TaskAddress: Hashable, Sendable {
    let name: String
    let scheduler: String
    let store: String

    var fields: [String: String] { ["name": name, "group": scheduler, "store": store] }

    func action(_ kind: Action.Kind) -> Action { Action(kind, name, of: scheduler, in: store) }

    /// Reads the task from its ledger.
    func find(in sources: DataSources) async throws -> (ledger: ScheduleLedger, status: TaskStatus) {
        guard let ledger = try await sources.stores.first(where: { $0.name == store })?.ledger(),
            let status = try await ledger.status(of: name, in: scheduler)
        else { throw CommandFailure(exitCode: ExitStatus.conflict, "there is no task \(name) in \(store)") }
        return (ledger, status)
    }
}

extension TaskAddress {
    init(_ fields: [String: String]) throws(UsageError) {
        guard let name = fields["name"], let scheduler = fields["group"], let store = fields["store"],
            [name, scheduler, store].allSatisfy({ $0.utf8.count <= 1_024 })
        else { throw UsageError("the address names no task") }
        self.init(name: name, scheduler: scheduler, store: store)
    }
}

extension TaskStatus {
    /// The occurrences that are running or waiting to run.
    var openOccurrences: [String] { (running + waiting).map(\.occurrence.identifier).sorted() }
}

extension [String: String] {
    /// The fields encoded as a URL query string.
    var query: String {
        var url: URLComponents = URLComponents()
        url.queryItems = sorted(by: <).map(URLQueryItem.init)
        // Form decoding would turn an unescaped plus sign into a space.
        return url.percentEncodedQuery?.replacing("+", with: "%2B") ?? ""
    }
}
