// SPDX-License-Identifier: Apache-2.0

// Operations whose results differ between 0.2.0 and 0.3.0.

import FencedStorage
import Foundation
import Hummingbird
import HummingbirdSessionManagement
import InventoryManagement
import Logging
import NIOEmbedded
import SessionManagement

/// Returns the stored forms of a UUID and a date, which must be read back unchanged.
func storedValues() async throws -> [SQLValue] {
    let (id, date) = (UUID(uuidString: "ABCDEF00-0000-4000-8000-000000000000"), Date(timeIntervalSince1970: 60))
    let row = try await SQLiteDatabase.inMemory().run("SELECT \(id) AS id, \(date) AS date")[0]
    expect(try row.get("id"), id)
    expect(try row.get("date"), date)
    return row.values
}

func codeOfAFullDisk() async throws -> StockError.Code? {
    let database = try await SQLiteDatabase.inMemory()
    let stock = try await Inventory(database)
    try await database.run("PRAGMA max_page_count = 1")
    return try await failure(StockError.self) {
        for number in 0..<2_000 { try await stock.define("\(number)", at: "a") }
        return ()
    }?.code
}

struct Context: SharedSessionRequestContext {
    var coreContext: CoreRequestContextStorage
    var sessionOfRequest: Session?

    init(source: ApplicationRequestContextSource) { coreContext = .init(source: source) }
}

struct OwnError: HTTPResponseError {
    let status = HTTPResponse.Status.forbidden

    func response(from request: Request, context: some RequestContext) -> Response { Response(status: status) }
}

func throwOwnError(behind configure: (SharedSessionMiddleware<Context>) -> SharedSessionMiddleware<Context>)
    async throws
{
    _ = try await configure(SharedSessionMiddleware(SessionManager(store: .inMemory()))).handle(
        Request(
            head: .init(method: .get, scheme: "https", authority: "localhost", path: "/"),
            body: .init(buffer: .init())
        ),
        context: Context(source: .init(channel: NIOAsyncTestingChannel(), logger: Logger(label: "client")))
    ) { _, _ in throw OwnError() }
}
