// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    import SessionManagement

    extension SessionKey where Value == Int {
        static var views: Self { SessionKey("views", default: 0, .counter) }
    }

    extension SessionKey where Value == [String] {
        fileprivate static var cart: Self { SessionKey("cart", default: []) }
    }

    /// New sessions in a store, each with a cart and one view, and what their browsers send.
    struct VisitorSessions: Sendable {
        /// So many that no two requests at a time are of one session, if each takes the next.
        static let usualCount = 2_048
        static let cart = (1...10).map { "article \($0)" }

        let manager: SessionManager
        /// The header `Cookie` of each session's requests.
        let cookies: [String]

        init(_ count: Int, with manager: SessionManager) async throws {
            var cookies: [String] = []
            for _ in 0..<count {
                let result = try await manager.withSession(cookieHeaders: []) { session in
                    try session.set(.cart, to: Self.cart)
                    try session.set(.views, to: 1)
                }
                // What stands behind the first semicolon is for the browser.
                guard let cookie = result.setCookieHeaders.first?.split(separator: ";").first else {
                    throw BenchmarkError("a new session has no cookie")
                }
                cookies.append(String(cookie))
            }
            (self.manager, self.cookies) = (manager, cookies)
        }

        /// How many views all sessions have together.
        func countViews() async throws -> Int {
            var count = 0
            for cookie in cookies {
                let views = try await manager.withSession(cookieHeaders: [cookie], access: .readOnly) { try $0[.views] }
                count += views.value
            }
            return count
        }
    }

#endif
