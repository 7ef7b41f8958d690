// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import ProcessSupervision
import Redlock

/// Runs sendmail and the failure hook, a few at a time and outside the locks of the tasks.
package struct RunNotifier: Sendable {
    private struct Delivery: Sendable {
        let name: String
        let perform: @Sendable () async throws -> Void
    }

    private static let timeLimit: Duration = .seconds(60)
    private static let concurrency: Int = 4

    let hook: String?
    private let heartbeat: String?
    let mailbox: Mailbox<CommandFleet.Event>
    let reporter: Reporter

    package init(hook: String?, heartbeat: String?, mailbox: Mailbox<CommandFleet.Event>, reporter: Reporter) {
        self.hook = hook
        self.heartbeat = heartbeat
        self.mailbox = mailbox
        self.reporter = reporter
    }
    private let queue: (stream: AsyncStream<Delivery>, continuation: AsyncStream<Delivery>.Continuation) =
        AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(2_000))

    func send(_ notification: RunNotification) {
        if notification.isMailed, let command = notification.command {
            enqueue(
                Delivery(name: "the mail for \(notification.task)") {
                    let command: ScheduledCommand = try await command.withCurrentAccount(or: .unprivileged)
                    let (options, message): ([String], String) = notification.mail(for: command)
                    try await execute(
                        [RunNotification.sendmailPath ?? "sendmail"] + options,
                        command.environment,
                        as: command.user,
                        input: message
                    )
                }
            )
        }
        if let hook, notification.failure != nil {
            enqueue(
                Delivery(name: "--on-failure for \(notification.task)") {
                    let environment: [[UInt8]] = ScheduledCommand.environment(
                        ChildEnvironment.inherited,
                        with: notification.variables
                    )
                    try await execute(["/bin/sh", "-c", hook], environment, as: nil, input: notification.output)
                }
            )
        }
    }

    func sendHeartbeat() {
        guard let heartbeat else { return }
        enqueue(
            Delivery(name: "--heartbeat") {
                try await execute(["/bin/sh", "-c", heartbeat], ChildEnvironment.inherited, as: nil, input: "")
            }
        )
    }

    /// Sends the report of an attempt, unless its task's `alert-after` option withholds it.
    func send(_ notification: RunNotification, afterFailures count: Int) {
        guard let threshold = notification.command?.entry.options.alertThreshold else { return send(notification) }
        if [nil, RunNotification.recovery].contains(notification.failure?.outcome) || count + 1 == threshold {
            send(notification)
        }
    }

    /// Lets ``run()`` return when the queue is empty.
    func finish() { queue.continuation.finish() }

    package func run() async {
        await withTaskGroup(of: Void.self) { group in
            var started: Int = 0
            for await delivery in queue.stream {
                if started == Self.concurrency { await group.next() } else { started += 1 }
                group.addTask { await deliver(delivery) }
            }
        }
    }

    private func enqueue(_ delivery: Delivery) {
        if case .dropped = queue.continuation.yield(delivery) {
            reporter.report(.warning("\(delivery.name) was dropped: too many notifications are queued"))
        }
    }

    private func deliver(_ delivery: Delivery) async {
        do {
            try await delivery.perform()
        } catch {
            reporter.report(.warning("\(delivery.name) failed: \(error)"))
        }
    }

    private func execute(_ arguments: [String], _ environment: [[UInt8]], as user: UserAccount?, input: String)
        async throws
    {
        let isOtherUser: Bool = user?.isCurrent == false
        let end: ContinuousClock.Instant = .now + Self.timeLimit * 2
        var plan: JobPlan = JobPlan(
            names: ["notification"],
            arguments: arguments.map { Array($0.utf8) },
            deadlines: LossDeadlines(ttl: Self.timeLimit, killAfter: .seconds(1)),
            signal: SignalName(number: SIGTERM),
            maximumHold: Self.timeLimit
        )
        plan.environment = environment
        plan.childConfiguration = .cronJob(of: user, in: isOtherUser ? "/" : nil)
        let output: CommandOutput? = isOtherUser ? CommandOutput(prefix: nil, keeping: 0) : nil
        try await CommandRun(arguments[0], plan, input: input, output: output, worker: HostIdentity.name) { end }
            .perform(mailbox)
    }
}
