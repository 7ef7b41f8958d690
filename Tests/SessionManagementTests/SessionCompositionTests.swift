// SPDX-License-Identifier: Apache-2.0

#if Hummingbird
    import HTTPTypes
    import Hummingbird
    import HummingbirdSessionManagement
    import Logging
    import Redlock
    import RedlockTesting
    import ServiceSupport
    import SessionManagement
    import TestSupport
    import Testing

    struct SessionCompositionTests {
        private typealias Context = SessionMiddlewareTests.Context
        private static let hits = SessionKey("hits", default: 0, .counter)
        private static let items = SessionKey("items", default: 0)

        /// Changes the session between two session middlewares, before and after the handler.
        private struct Counting: RouterMiddleware {
            func handle(
                _ request: Request,
                context: SessionMiddlewareTests.Context,
                next: (Request, SessionMiddlewareTests.Context) async throws -> Response
            ) async throws -> Response {
                try context.session.update(hits) { $0 += 1 }
                let response = try await next(request, context)
                try context.session.update(hits) { $0 += 1 }
                return response
            }
        }

        private struct Gone: HTTPResponseError {
            let status = HTTPResponse.Status.gone
            func response(from request: Request, context: some RequestContext) -> Response { Response(status: status) }
        }

        @Test(arguments: [SessionAccess.exclusive(wait: .seconds(60)), .merge(attempts: 20)])
        func nestedMiddlewareSharesOneSession(inner: SessionAccess) async throws {
            let redlock = try await InMemoryLocks().makeClient()
            let sessions = try SessionManager(store: .inMemory(), redlock: redlock)
            let router = Router(context: Context.self)
            router.add(middleware: SharedSessionMiddleware(sessions, .merge))
            router.get("show") { _, context in
                try "\(context.session.requireUser()) \(context.session[Self.items]) \(context.session[Self.hits])"
            }
            router.group().add(middleware: SharedSessionMiddleware(sessions, .readOnly)).post("forbidden") {
                _,
                context in
                try context.session.signOut()
                return ""
            }
            router.group().add(middleware: Counting()).add(middleware: SharedSessionMiddleware(sessions, inner))
                .post("add") { request, context in
                    let count = try await request.decode(as: Int.self, context: context)
                    try context.session.update(Self.items) { $0 += count }
                    try await Task.sleep(for: .milliseconds(5))
                    return ""
                }
                .post("sign-in") { _, context in
                    try context.session.signIn(as: "ann")
                    return ""
                }
            let (routes, browser) = (ServiceRoutes(router), Browser())
            @Sendable func ask(_ path: String) async throws -> ServiceRoutes<Context>.Answer {
                let answer = try await routes.ask(
                    path == "/show" ? .get : .post,
                    path,
                    headers: browser.cookie.map { [.cookie: $0] } ?? [:],
                    body: "1"
                )
                for header in answer.headers[values: .setCookie] { browser.take(header) }
                return answer
            }
            #expect(try await ask("/add").headers[values: .setCookie].count == 1)
            #expect(try await ask("/sign-in").status == .ok)
            try await withThrowingDiscardingTaskGroup { group in
                for _ in 1...5 { group.addTask { _ = try await ask("/add") } }
            }
            #expect(try await ask("/forbidden").status == .internalServerError)
            #expect(try await ask("/show").body == "ann 6 14")
            #expect(try await redlock.locks().isEmpty)
        }

        @Test
        func aChangedTypeIsMigratedOrReplacedAndLogged() async throws {
            struct Handler: LogHandler {
                let levels = Shared<[Logger.Level]>([])
                var metadata: Logger.Metadata = [:]
                var logLevel = Logger.Level.info
                subscript(metadataKey key: String) -> Logger.Metadata.Value? {
                    get { metadata[key] }
                    set { metadata[key] = newValue }
                }
                func log(event: LogEvent) { levels.change { $0.append(event.level) } }
            }
            let handler = Handler()
            let sessions = try SessionManager(store: .inMemory(), logger: Logger(label: "sessions") { _ in handler })
            let cookies = try await sessions.withSession(cookieHeaders: []) { try $0.set(Self.items, to: 7) }
                .setCookieHeaders
            let key = SessionKey("items", default: [Int]())
            _ = try await sessions.withSession(cookieHeaders: cookies) { session in
                #expect(throws: SessionError.self) { try session[key] }
                #expect(try session[key.fallingBackToDefault()] == [])
                try session.update(key.migrating(from: Int.self) { [$0] }) { $0.append(8) }
            }
            #expect(try await sessions.withSession(cookieHeaders: cookies) { try $0[key] }.value == [7, 8])
            #expect(handler.levels.value == [.error, .error])
        }

        @Test
        func cookiesAndErrorsStayOutOfSharedCaches() async throws {
            let router = Router(context: Context.self)
            router.add(
                middleware: SharedSessionMiddleware(try SessionManager(store: .inMemory())).convertingAllErrors()
            )
            router.get("page/:hits") { _, context in
                try context.session.set(Self.hits, to: context.parameters.require("hits", as: Int.self))
                return Response(status: .ok, headers: [.cacheControl: "Public, max-age=60, s-maxage=600"])
            }
            router.get("gone") { _, _ -> String in throw Gone() }
            router.get("broken") { _, _ -> String in throw CancellationError() }
            let expected = [
                "/page/0": "Public, max-age=60, s-maxage=600", "/page/1": "private, max-age=60", "/gone": "no-store",
                "/broken": "no-store",
            ]
            for (path, control) in expected {
                let headers = try await ServiceRoutes(router).ask(.get, path).headers
                #expect(headers[.cacheControl] == control && headers[.vary] == "Cookie", "\(path)")
            }
        }

        @Test
        func aCookieMayHaveADomainAndBeRepeatedOrPadded() async throws {
            let sessions = try SessionManager(
                store: .inMemory(),
                configuration: .init(cookie: .init(domain: "example.com"))
            )
            let header = try await sessions.withSession(cookieHeaders: []) { try $0.signIn(as: "ann") }
                .setCookieHeaders[0]
            #expect(header.hasPrefix("__Secure-session=") && header.hasSuffix("; Domain=example.com"))
            let cookie = String(header.prefix { $0 != ";" })
            for headers in [[cookie, cookie], ["\(cookie) ; \(cookie)\t"], ["\(cookie) "]] {
                #expect(try await sessions.withSession(cookieHeaders: headers) { $0.user }.value == "ann")
            }
            for domain in ["", "https://example.com", "example.com; Path=/x"] {
                #expect(throws: SessionError.self) {
                    try SessionManager(store: .inMemory(), configuration: .init(cookie: .init(domain: domain)))
                }
            }
        }
    }
#endif
