// SPDX-License-Identifier: Apache-2.0

#if Hummingbird && SQLite && PostgreSQL

    import HTTPTypes
    import Hummingbird
    import HummingbirdSessionManagement
    import InventoryManagement
    import MicroservicesCoordination
    import SessionManagement

    /// What buyers see.
    ///
    /// The requests of one buyer may go to any server.
    struct Storefront {
        struct Context: SharedSessionRequestContext {
            var coreContext: CoreRequestContextStorage
            var sessionOfRequest: Session?

            init(source: ApplicationRequestContextSource) { coreContext = CoreRequestContextStorage(source: source) }
        }

        /// Tells a buyer on a page why a request was refused; Hummingbird would answer with JSON.
        private struct RefusalPage: RouterMiddleware {
            func handle(
                _ request: Request,
                context: Context,
                next: (Request, Context) async throws -> Response
            ) async throws -> Response {
                do {
                    return try await next(request, context)
                } catch let error as HTTPError {
                    // The message may quote the request.
                    let reason = (error.body ?? error.status.reasonPhrase).filter { !"<>&".contains($0) }
                    var response = Storefront.page("<p>Sorry: \(reason).</p><p><a href=/>Back</a></p>", error.status)
                    response.headers += error.headers
                    return response
                }
            }
        }

        /// What a form sends.
        private struct Form: Decodable {
            let csrf: String
            /// The name of a buyer or of an article, or the ID of an order.
            let value: String
        }

        let server: String
        let sessions: SessionManager
        let stock: Inventory
        let bank: Bank
        let orders: Orders

        var router: Router<Context> {
            let router = Router(context: Context.self)
            router.add(middleware: RefusalPage())
            router.add(middleware: SharedSessionMiddleware(sessions, .merge))
            router
                .get("/") { _, context in try await page(for: context.session) }

                .post("sign-out", use: form { session, _ in try session.signOut() })
                .post("cart", use: form(addToCart))
            // Two tabs must not order one cart twice: this request has the session alone.
            router.group().add(middleware: SharedSessionMiddleware(sessions, .exclusive()))
                .post("orders", use: form(order))
                .post("sign-in", use: form(signIn))
            return router
        }

        // MARK: What buyers do

        /// A counter: clicks that come to several servers at the same moment are added up, without a lock.
        private static func inCart(_ article: Article) -> SessionKey<Int> {
            SessionKey("cart/\(article.sku)", default: 0, .counter)
        }

        /// A real shop asks for a password here.
        @Sendable private func signIn(_ session: Session, as name: String) async throws {
            guard (1...20).contains(name.count), name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber) }) else {
                throw HTTPError(.badRequest, message: "a name has 1 to 20 letters or digits")
            }
            try await bank.openAccount(of: name)
            try session.signIn(as: name)
        }

        @Sendable private func addToCart(_ session: Session, sku: String) async throws {
            guard let article = Article.all.first(where: { $0.sku == sku }) else { throw HTTPError(.notFound) }
            try session.update(Self.inCart(article)) { $0 += 1 }
        }

        /// The ID comes from the page, so that a form which is sent again is the same order.
        @Sendable private func order(_ session: Session, id: String) async throws {
            guard let id = SagaID(id) else { throw HTTPError(.badRequest, message: "this is no ID of an order") }
            let buyer = try session.requireUser()
            guard try await bank.hasAccount(of: buyer) else {
                // A thrown error discards the changes of a session, except for a sign-out.
                try session.signOut()
                throw HTTPError(.unauthorized, message: "this account is closed")
            }
            let cart = try Article.all.map { ($0, try session.take(Self.inCart($0))) }.filter { $1 > 0 }
            guard !cart.isEmpty else { return }
            let cents = cart.reduce(0) { $0 + $1.0.cents * $1.1 }
            try await orders.place(Order(buyer: buyer, lines: cart.map { StockLine($0.sku, $1) }, cents: cents), as: id)
        }

        /// The route of a form: it must come from a page of this session, and leads back to the page.
        private func form(
            _ handle: @escaping @Sendable (Session, String) async throws -> Void
        ) -> @Sendable (Request, Context) async throws -> Response {
            { request, context in
                let form = try await URLEncodedFormDecoder().decode(Form.self, from: request, context: context)
                try context.session.requireCSRFToken(form.csrf)
                try await handle(context.session, form.value)
                return .redirect(to: "/")
            }
        }

        // MARK: The page

        /// It has no text of a visitor but a name of letters and digits; a real shop escapes what it shows.
        private func page(for session: Session) async throws -> Response {
            let csrfToken = try session.csrfToken
            func form(_ path: String, _ button: String, value: String? = "") -> String {
                let field = value.map { "type=hidden value=\"\($0)\"" } ?? "aria-label=Name placeholder=Name required"
                return """
                    <form method=post action=/\(path)><input type=hidden name=csrf value="\(csrfToken)">\
                    <input name=value \(field)> <button>\(button)</button></form>
                    """
            }
            let levels = try await stock.levels()
            let articles = try Article.all.map { article in
                let left = levels.filter { $0.sku == article.sku }.reduce(0) { $0 + $1.available }
                return """
                    <tr><th>\(article.sku)<td>\(article.cents / 100) €<td>\(left) left\
                    <td id=\(article.sku)>\(try session[Self.inCart(article)]) in your cart<td>\(form("cart", "Add", value: article.sku))
                    """
            }
            var account = form("sign-in", "Sign in to order", value: nil)
            if let buyer = session.user {
                let latest = try await orders.latest(of: buyer).map { "<li>\($0.items): \($0.state)" }
                account = """
                    \(form("orders", "Order", value: "\(SagaID())"))<p>\(buyer) has \(try await bank.cents(of: buyer) / 100) €.</p>
                    <ul>\(latest.joined())</ul><p><a href=/>Look again</a></p>\(form("sign-out", "Sign out"))
                    """
            }
            return Self.page("<p>Served by \(server).</p><table>\(articles.joined())</table>\(account)", .ok)
        }

        private static func page(_ content: String, _ status: HTTPResponse.Status) -> Response {
            let page = """
                <!DOCTYPE html><html lang=en><meta name=viewport content="width=device-width"><title>Shop</title>
                <style>body { font: 16px system-ui; max-width: 32em; margin: 2em auto } th, td { padding: 0 1em 0.5em 0; text-align: left }</style>
                <h1>Shop</h1>\(content)
                """
            return Response(
                status: status,
                headers: [.contentType: "text/html; charset=utf-8"],
                body: ResponseBody(byteBuffer: ByteBuffer(string: page))
            )
        }
    }

#endif
