// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    import Hummingbird
    import HummingbirdSessionManagement
    import SessionManagement

    extension SessionKey where Value == Int {
        fileprivate static var views: Self { SessionKey("views", default: 0, .counter) }
        fileprivate static var payments: Self { SessionKey("payments", default: 0, .exclusive) }
    }

    extension SessionKey where Value == String? {
        fileprivate static var visitor: Self { SessionKey("visitor", default: nil, .lastWriteWins) }
    }

    /// What the visitors of a trial ask for.
    ///
    /// All but the first two are for users who are signed in.
    enum TrialRoutes {
        struct Context: SharedSessionRequestContext {
            var coreContext: CoreRequestContextStorage
            var sessionOfRequest: Session?

            init(source: ApplicationRequestContextSource) {
                coreContext = CoreRequestContextStorage(source: source)
            }
        }

        static func router(_ sessions: SessionManager, _ plan: ServerPlan) -> Router<Context> {
            let router = Router(context: Context.self)
            router.group().add(middleware: SharedSessionMiddleware(sessions))
                .post("visit") { _, context in
                    try context.session.set(.visitor, to: "new")
                    return HTTPResponse.Status.noContent
                }
                .post("sign-in/:name") { _, context in
                    try context.session.signIn(as: try context.parameters.require("name"))
                    return HTTPResponse.Status.noContent
                }
                .post("view") { _, context in
                    _ = try context.session.requireUser()
                    try context.session.update(.views) { $0 += 1 }
                    return HTTPResponse.Status.noContent
                }
                .post("renew") { _, context in
                    _ = try context.session.requireUser()
                    try context.session.renew()
                    return HTTPResponse.Status.noContent
                }
                .post("sign-out") { _, context in
                    _ = try context.session.requireUser()
                    try context.session.signOut()
                    return HTTPResponse.Status.noContent
                }
            router.group().add(middleware: SharedSessionMiddleware(sessions, .readOnly))
                .get("counts") { _, context in
                    _ = try context.session.requireUser()
                    return "\(try context.session[.views]) \(try context.session[.payments])"
                }
            router.group().add(middleware: SharedSessionMiddleware(sessions, .exclusive(wait: plan.wait, waiters: 16)))
                .post("pay") { _, context in
                    _ = try context.session.requireUser()
                    let payments = try context.session[.payments]
                    let session = try context.session
                    // It does not notice that its lock is lost, so that only the store can refuse it.
                    try await Task.detached {
                        try await Task.sleep(for: plan.work)
                        try session.set(.payments, to: payments + 1)
                        try await session.close()
                    }.value
                    return HTTPResponse.Status.noContent
                }
            return router
        }
    }

#endif
