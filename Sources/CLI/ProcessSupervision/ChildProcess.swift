// SPDX-License-Identifier: Apache-2.0

import CSpawn
import CommandSupport
import Foundation

/// Starts and reaps the children of this process.
enum ChildProcess {
    /// The guardian processes that have been started but not yet reaped; accessed only on the main thread.
    nonisolated(unsafe) static var guardians: Set<pid_t> = []

    /// Whether this process started all of its children itself.
    ///
    /// This is false for PID 1 of a container, and for a process that inherited children through exec. It must first be
    /// read before any command starts.
    static let hasOnlyOwnChildren: Bool = {
        var information = siginfo_t()
        return getpid() != 1 && waitid(P_ALL, 0, &information, WEXITED | WNOHANG | WNOWAIT) != 0
    }()

    /// Starts the command with the descriptors, signals and limits that this process was started with.
    ///
    /// - Parameters:
    ///   - descriptors: additional open descriptors for the command to inherit.
    ///   - terminal: the terminal on which the child becomes the foreground process group.
    ///   - deadline: the time at which the guardian kills the job, unless it is extended.
    /// - Throws: `CommandFailure` if no process can be created; the job reports a failed exec.
    static func start(
        arguments: [[UInt8]],
        environment: [[UInt8]],
        place: ChildConfiguration,
        passingOn descriptors: [Int32],
        terminal: Int32?,
        guardedUntil deadline: ContinuousClock.Instant
    ) throws -> Job {
        let ownsOrphans: Bool = hasOnlyOwnChildren
        var guardian = cguardian()
        var processID: pid_t = 0
        let folder = place.workingDirectory.map { [Array($0.utf8)] } ?? []
        let error = withCStrings(arguments) { arguments in
            withCStrings(environment) { environment in
                withCStrings(folder) { folder in
                    InheritedState.ofThisProcess.withInheritance(
                        and: descriptors,
                        keepingSignals: place.inheritsSignals
                    ) { inheritance in
                        var request = cspawn_request()
                        request.inheritance = inheritance
                        request.program = UnsafePointer(arguments[0])
                        request.arguments = UnsafePointer(arguments)
                        request.environment = UnsafePointer(environment)
                        request.working_directory = UnsafePointer(folder[0])
                        request.standard_input = place.input
                        request.standard_output = place.output
                        request.standard_error = place.error
                        request.process_group = Int32(place.hasTerminal ? CSPAWN_GROUP_OWN : CSPAWN_SESSION_OWN)
                        request.terminal = terminal ?? -1
                        request.parent_death_signal = SIGKILL
                        // The spawner has only the descriptors that this process was started with.
                        if descriptors.isEmpty { request.spawner = GuardianSpawner.current() }
                        return withUnsafeMutablePointer(to: &guardian) { guardian in
                            request.guardian = guardian
                            request.guardian_deadline = Job.guardianTime(of: deadline)
                            guard let user = place.user, user.needsCredentialSwitch else {
                                return cspawn(&request, &processID)
                            }
                            return user.groups.withUnsafeBufferPointer { groups in
                                request.user = user.id
                                request.groups = groups.baseAddress
                                request.group_count = groups.count
                                return cspawn(&request, &processID)
                            }
                        }
                    }
                }
            }
        }
        guard error == 0 else { throw StartFailure(error, program: arguments[0], environment: environment).failure }
        return Job(
            command: processID,
            session: place.hasTerminal ? getsid(0) : processID,
            guardian: guardian,
            deadline: deadline,
            ownsOrphans: ownsOrphans
        )
    }

    /// Starts a program without a guardian or a terminal; the caller must reap it.
    ///
    /// - Parameter inheritance: the descriptors and signals that it inherits; nil for none.
    static func startInOwnSession(
        _ arguments: [[UInt8]],
        environment: [[UInt8]],
        output: Int32,
        inheritance: UnsafePointer<cinheritance>? = nil
    ) throws -> pid_t {
        var process: pid_t = 0
        let error: Int32 = withCStrings(arguments) { arguments in
            withCStrings(environment) { environment in
                var request = cspawn_request()
                request.inheritance = inheritance
                request.program = UnsafePointer(arguments[0])
                request.arguments = UnsafePointer(arguments)
                request.environment = UnsafePointer(environment)
                request.standard_input = -1
                request.standard_output = output
                request.standard_error = -1
                request.process_group = Int32(CSPAWN_SESSION_OWN)
                request.terminal = -1
                return cspawn(&request, &process)
            }
        }
        guard error == 0 else { throw CommandFailure(systemError: error, "the background process cannot be started") }
        return process
    }

    /// Resumes suspended guardians, which cannot enforce their deadlines, and passes each dead guardian to its job.
    ///
    /// All other exited children are reaped: orphans, if this is PID 1 of a container, and children inherited from a
    /// shell that started this program with exec.
    static func reapChildren(jobOfGuardian: (pid_t) -> Job?) {
        while let stopped = nextChangedChild(WSTOPPED) {
            if guardians.contains(stopped) { kill(stopped, SIGCONT) }
        }
        while let ended = nextChangedChild(WEXITED | WNOWAIT) {
            if let job = jobOfGuardian(ended) { job.receiveReports() } else { reap(ended) }
        }
    }

    private static func nextChangedChild(_ options: Int32) -> pid_t? {
        var information = siginfo_t()
        guard waitid(P_ALL, 0, &information, options | WNOHANG) == 0 else { return nil }
        let process = cspawn_process(&information)
        return process > 0 ? process : nil
    }

    private static func reap(_ process: pid_t) {
        waitpid(process, nil, WNOHANG)
        GuardianSpawner.childWasReaped(process)
        guardians.remove(process)
    }

    static func withCStrings<Value>(
        _ strings: [[UInt8]],
        _ body: (UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>) -> Value
    ) -> Value {
        // The inputs are bytes because arguments and variables need not be valid UTF-8.
        var pointers: [UnsafeMutablePointer<CChar>?] = strings.map { bytes in
            let copy = UnsafeMutablePointer<CChar>.allocate(capacity: bytes.count + 1)
            for (index, byte) in bytes.enumerated() { copy[index] = CChar(bitPattern: byte) }
            copy[bytes.count] = 0
            return copy
        }
        defer { for pointer in pointers { pointer?.deallocate() } }
        pointers.append(nil)
        return pointers.withUnsafeMutableBufferPointer { buffer in
            // The buffer is never empty, because it contains the terminating null pointer.
            body(buffer.baseAddress.unsafelyUnwrapped)
        }
    }
}

/// The exit code of the command, or the signal that killed it.
package enum ChildExitStatus: Equatable, Sendable {
    case exited(Int32)
    case killed(by: Int32)

    /// The signal that killed the command, if any.
    package var signal: Int32? {
        if case .killed(let signal) = self { signal } else { nil }
    }

    /// The corresponding exit code of `redlock`.
    package var exitCode: Int32 {
        switch self {
        case .exited(let code): code
        case .killed(let signal): ExitStatus.killed(by: signal)
        }
    }
}
