// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    import CommandSupport
    import HTTPTypes
    import Hummingbird
    import HummingbirdCore
    import Logging
    import NIOCore
    import Redlock

    /// The HTTP server and routes of `redlock serve`.
    package struct PageServer: Sendable {
        let overview: Overview
        package let site: ListenerConfiguration
        /// The token that authorizes actions, or nil if the dashboard is read-only.
        let token: ActionToken?

        package init(overview: Overview, site: ListenerConfiguration, token: ActionToken?) {
            self.overview = overview
            self.site = site
            self.token = token
        }

        fileprivate struct Context: RequestContext {
            var coreContext: CoreRequestContextStorage
            let peer: String

            init(source: ApplicationRequestContextSource) {
                coreContext = CoreRequestContextStorage(source: source)
                peer = source.channel.remoteAddress?.ipAddress ?? "unknown"
            }
        }

        /// Serves until the task is cancelled.
        ///
        /// - Parameter listening: called with the dashboard's URL once the server is listening.
        package func run(listening: @escaping @Sendable (String) -> Void) async throws {
            try await site.serve(router.buildResponder(), options: "--bind and --port", listening: listening)
        }

        private var router: Router<Context> {
            let router = Router(context: Context.self, options: .autoGenerateHeadEndpoints)
            router.add(middleware: SecurityMiddleware(site: site))
            router.get("/") { request, _ in
                Response(Page(snapshot: overview.snapshot, viewer: viewer(of: request)).text, type: "text/html")
            }
            router.get("page.css") { _, _ in Response(Page.style, type: "text/css") }
            router.get("page.js") { _, _ in Response(Page.script, type: "text/javascript") }
            router.get("task.js") { _, _ in Response(TaskPage.script, type: "text/javascript") }
            router.get("events") { request, _ in
                events(for: viewer(of: request), isSingle: request.uri.queryParameters.has("once"))
            }
            router.get("metrics") { _, _ in Response(overview.snapshot.metrics, type: "text/plain; version=0.0.4") }
            router.get("health") { _, _ in Response(healthWith: overview.snapshot.healthProblems) }
            router.get("json") { _, _ in Response(overview.snapshot.json) }
            router.get("json/journal") { _, _ in Response(overview.snapshot.journal.json) }
            router.get("json/:part") { _, context in json(ofPart: context.parameters.get("part") ?? "") }
            router.get("task") { request, _ in await page(ofTask: Self.fields(request.uri.query)) }
            router.post("task") { request, context in
                let form: [String: String] = try await Self.form(of: request)
                return await withActionHandler { await $0.showOutput(form, from: context.peer) }
            }
            router.get("action") { request, _ in
                await withActionHandler { await $0.showConfirmation(Self.fields(request.uri.query)) }
            }
            router.post("action") { request, context in
                let form: [String: String] = try await Self.form(of: request)
                return await withActionHandler { await $0.performAction(form, from: context.peer) }
            }
            return router
        }

        /// Decodes a URL-encoded form; a malformed form yields no fields, and therefore no valid action.
        private static func fields(_ form: String?) -> [String: String] {
            (try? URLEncodedFormDecoder().decode([String: String].self, from: form ?? "")) ?? [:]
        }

        private static func form(of request: Request) async throws -> [String: String] {
            fields(String(buffer: try await request.body.collect(upTo: 64 * 1_024)))
        }

        private func page(ofTask fields: [String: String]) async -> Response {
            do {
                let access: TaskPage.Access = token == nil ? .readOnly : .actions
                let page: TaskPage = try await TaskPage(TaskAddress(fields), in: overview.sources, access: access)
                return Response(page.text, type: "text/html")
            } catch {
                return Response(ActionHandler.taskErrorPage(error))
            }
        }

        private func viewer(of request: Request) -> ViewOptions {
            let fields: [String: String] = Self.fields(request.uri.query)
            return ViewOptions(
                search: (fields["search"] ?? "").prefix(200).trimmingWhitespace,
                mayAct: token != nil,
                showsInternalLocks: fields["locks"] == "all"
            )
        }

        private func json(ofPart name: String) -> Response {
            guard let part = Part(rawValue: name) else {
                return Response(
                    refusal:
                        "the parts are \(Part.allCases.map(\.rawValue).joined(separator: ", ")); see also /json/journal",
                    .notFound
                )
            }
            return overview.snapshot.readings[part].map { Response($0.json) }
                ?? Response(refusal: "still loading; retry", .serviceUnavailable)
        }

        private func withActionHandler(_ body: (ActionHandler) async -> ActionHandler.PageResponse) async -> Response {
            guard let token else {
                return Response(refusal: "the dashboard is read-only; see --allow-actions", .forbidden)
            }
            return Response(await body(ActionHandler(overview: overview, token: token)))
        }

        /// Returns a stream of server-sent events, which ends when a write fails because the client has disconnected.
        private func events(for viewer: ViewOptions, isSingle: Bool) -> Response {
            let body = ResponseBody { writer in
                var updates = PageUpdates(for: viewer)
                while true {
                    try await writer.write(ByteBuffer(string: updates.event(for: overview.snapshot)))
                    if isSingle { return try await writer.finish(nil) }
                    try await Task.sleep(for: min(overview.interval, .seconds(1)))
                }
            }
            var headers: HTTPFields = [.contentType: "text/event-stream"]
            // Without this header, nginx buffers the events.
            if let name = HTTPField.Name("X-Accel-Buffering") { headers[name] = "no" }
            return Response(status: .ok, headers: headers, body: body)
        }
    }

    /// Prevents other sites from reading the page, framing it or injecting code into it.
    private struct SecurityMiddleware: RouterMiddleware {
        let site: ListenerConfiguration

        func handle(
            _ request: Request,
            context: PageServer.Context,
            next: (Request, PageServer.Context) async throws -> Response
        ) async throws -> Response {
            guard site.accepts(host: request.head.authority ?? "") else {
                return Response(
                    refusal: "the dashboard is not served under this host name; see --host-name",
                    .misdirectedRequest
                )
            }
            var response = try await next(request, context)
            response.headers[.contentSecurityPolicy] =
                "default-src 'self'; img-src data:; base-uri 'none'; form-action 'self'; frame-ancestors 'none'"
            response.headers[.xContentTypeOptions] = "nosniff"
            response.headers[.cacheControl] = "no-store"
            return response
        }
    }

    extension Response {
        init(_ text: String, type: String, status: HTTPResponse.Status = .ok) {
            self.init(
                status: status,
                headers: [.contentType: "\(type); charset=utf-8"],
                body: ResponseBody(byteBuffer: ByteBuffer(string: text))
            )
        }

        init(healthWith problems: [String]) {
            let json: JSONObject = [
                "healthy": problems.isEmpty,
                "problems": problems,
            ]
            self.init(
                json.jsonText + "\n",
                type: "application/json",
                status: problems.isEmpty ? .ok : .serviceUnavailable
            )
        }

        fileprivate init(_ answer: ActionHandler.PageResponse) {
            self.init(answer.page, type: "text/html", status: .init(code: answer.status))
        }

        fileprivate init(_ json: JSONObject) {
            self.init(json.jsonText + "\n", type: "application/json")
        }

        fileprivate init(refusal: String, _ status: HTTPResponse.Status) {
            self.init(refusal + "\n", type: "text/plain", status: status)
        }
    }

#endif
