// SPDX-License-Identifier: Apache-2.0

public import ServiceLifecycle

/// A service that campaigns for leadership until the application shuts down.
///
/// Graceful shutdown cancels the leader's work. The lock is released as soon as the work returns, so the next leader
/// does not have to wait for the lease to expire.
///
/// ```swift
/// let election = elector.service { term in try await schedule(under: term) }
/// let group = ServiceGroup(
///     configuration: .init(
///         services: [.init(service: redlock), .init(service: election)],
///         gracefulShutdownSignals: [.sigterm],
///         logger: logger
///     )
/// )
/// try await group.run()
/// ```
public struct ElectionService: Service {
    let elector: LeaderElector
    let lead: @Sendable (Term) async throws -> Void

    /// Campaigns, leads, and campaigns again until the graceful shutdown of the application.
    ///
    /// - Throws: as ``LeaderElector/run(_:)``.
    public func run() async throws {
        try await elector.run(lead)
    }
}

extension LeaderElector {
    /// Returns a service that runs this elector in a `ServiceGroup`.
    ///
    /// - Parameter lead: The leader's work; see ``run(_:)``.
    public func service(_ lead: @escaping @Sendable (Term) async throws -> Void) -> ElectionService {
        ElectionService(elector: self, lead: lead)
    }
}
