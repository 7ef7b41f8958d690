// SPDX-License-Identifier: Apache-2.0

import SessionManagement

extension SessionKey where Value == Int {
    static var views: Self { SessionKey("views", default: 0, .counter) }
}
extension SessionKey where Value == Set<String> {
    static var cart: Self { SessionKey("cart", default: [], .members) }
}

let sessions = try SessionManager(store: .inMemory())
let first = try await sessions.withSession(cookieHeaders: []) { try $0.set(.cart, to: ["book"]) }
let cookies = first.setCookieHeaders.map { String($0.prefix { $0 != ";" }) }  // as a browser returns them

try await withThrowingDiscardingTaskGroup { requests in
    for _ in 1...10 {
        requests.addTask { [sessions, cookies] in
            _ = try await sessions.withSession(cookieHeaders: cookies) { try $0.update(.views) { $0 += 1 } }
        }
    }
}
print(try await sessions.withSession(cookieHeaders: cookies) { try $0[.views] }.value, "views")
