// SPDX-License-Identifier: Apache-2.0

public import ServiceLifecycle

/// A worker as one of the services of an application: it runs tasks until the application shuts down.
///
/// On graceful shutdown, runs come to their end, and none begins any more. Those that take longer than the service group allows
/// are cancelled.
///
/// ```swift
/// let group = ServiceGroup(
///     configuration: .init(
///         services: [.init(service: redlock), .init(service: scheduler.service())],
///         gracefulShutdownSignals: [.sigterm],
///         logger: logger
///     )
/// )
/// try await group.run()
/// ```
public struct ScheduleService: Service {
    let scheduler: TaskScheduler

    /// Runs what is due until the graceful shutdown of the application.
    ///
    /// - Throws: as ``TaskScheduler/run()``.
    public func run() async throws {
        try await withGracefulShutdownHandler {
            try await scheduler.run()
        } onGracefulShutdown: {
            scheduler.drain()
        }
    }
}

extension TaskScheduler {
    /// This worker as one of the services of an application.
    public func service() -> ScheduleService { ScheduleService(scheduler: self) }
}
