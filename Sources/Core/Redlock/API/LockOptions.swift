// SPDX-License-Identifier: Apache-2.0

/// How long to wait for a lock that others hold.
@nonexhaustive(warn) public enum WaitPolicy: Hashable, Sendable {
    /// Never: one attempt, and none if tasks of this client wait for the lock already, which would get it first. Where
    /// clients that ask at the same moment divide the nodes between them, so that none gets the lock, each tries again, up
    /// to five times within about a third of a second.
    ///
    /// The tasks of one client that ask for a share or a slot of one name have their attempts one after the other, a round
    /// trip each; when one finds it held, all are refused.
    case never
    /// Attempts until the time is over, in turn with the tasks of this client that came before; if there are none, at
    /// least one attempt, which may take one node timeout.
    case atMost(Duration)
    /// Attempts until the lock is obtained, the task is cancelled, or an outage exceeds ``RedlockConfiguration/outageTolerance``.
    case forever
}

/// Who keeps a lease alive.
@nonexhaustive(warn) public enum Renewal: Hashable, Sendable {
    /// The holder, by calling `extend`.
    case manual
    /// The client, at a third of the TTL, until the lease is released, lost or forgotten.
    case automatic
}

/// What to ask for with one lock; every value has a default.
public struct LockOptions: Sendable {
    /// How long the lock lives without a renewal or a release; 10 s by default, in whole milliseconds.
    ///
    /// A shorter one frees the lock sooner after its holder crashed, and leaves less time to bridge an outage.
    public var ttl: Duration

    /// How long to wait while others hold the lock; for ever by default.
    public var wait: WaitPolicy

    /// The longest that renewal keeps the lease alive, counted from its grant; without a bound by default.
    public var maximumHold: Duration?

    /// How long the lock stays at least, counted from its grant, however soon it is released; nil by default.
    ///
    /// For work that takes less time than the clocks of the machines that start it differ: it does not run twice. A release
    /// before that time has the nodes keep the lock for exactly the rest, unrenewed and under the same owner token, and
    /// wakes no waiter; neither the process nor the client has to stay for it. So it is whatever the work came to, an error
    /// included, and when the client is shut down; but not if the lease was lost. The lock of a process that is killed ends
    /// with its TTL, as always. ``Lease/waiveMinimumHold()`` ends it, and
    /// so does a release by the owner token or by force. A lock with a minimum hold is not handed over within the client.
    ///
    /// At most ``maximumHold``, and at most the maximum TTL of the client: a node that forgot the lock has a vote again
    /// after that time.
    public var minimumHold: Duration?

    /// How long before the end of its validity a lease counts as lost, so that what runs under it can stop in time.
    ///
    /// By default the larger of 20 ms and 1 % of the TTL. At most half the TTL.
    public var cancellationMargin: Duration?

    /// What stands in the owner token for people to read; the client's label by default.
    public var label: String?

    /// A text for operators who look at the lock, such as the number of a job or a request; none by default.
    ///
    /// It stands in the owner token: at most 256 bytes, without control characters. It is no secret.
    public var note: String?

    /// Whether `withLock` may be called again, with the same lock, by the task that already runs under it; false by default.
    ///
    /// The inner body then runs under the lease of the outer one, with its fencing token, TTL, label and note; the lock is
    /// released after the last body. Inner bodies in several tasks run one at a time. Without it, the inner call throws `heldByTask`.
    public var isReentrant: Bool

    /// Whether the lock is granted in the order in which it was asked for, over all processes; false by default.
    ///
    /// Otherwise the first client that asks once the lock is free gets it, which is faster, and a lock may go from one
    /// task of a client to the next. The order is that of the times at which the calls began, as the clocks of the
    /// nodes tell them, among all callers that ask for the same lock with this option. A waiter that is woken and does
    /// not ask within half a node timeout loses its turn. The option is for one name, held alone, or for its slots; a client
    /// of the compatible profile refuses it.
    public var isFair: Bool

    /// Whether the lock may go from one task of this client to the next without the nodes being asked; true by default.
    ///
    /// For that, a grant reserves 16 fencing tokens or more. Without it a grant reserves its own only, and
    /// ``LockStatus/holderFencingToken`` shows that token.
    public var allowsHandOver: Bool

    /// The priority among the waiters that wait in order (``isFair``), from -100 to 100: the highest goes first; 0 by
    /// default.
    ///
    /// It does not take the lock from its holder. A client is in the order once for each lock, with the priority of the
    /// first of its tasks that wait. A waiter that has waited for over a year longer goes before one whose priority is
    /// higher by one.
    public var priority: Int

    /// How many of the last grants of this lock the nodes keep a record of, 32 at most; none by default.
    ///
    /// For people, after something went wrong: see ``RedlockClient/recordedGrants(of:)``. The client writes the record
    /// at the beginning and the end of each lease, on every node that can be asked; no caller waits for that. The
    /// option is for one name, to be had alone; a client of the compatible profile refuses it.
    public var recordedGrants: Int

    /// Whether a release waits for the servers; true by default.
    ///
    /// If false, the release is sent immediately, and `shutdown()` waits for it. Other clients may briefly find the lock still held,
    /// and a loss that only the release detects is reported as an event, not thrown by `withLock`.
    public var awaitsRelease: Bool = true
    /// Ties renewal to the progress of the thread pool.
    package var stallMonitor: StallMonitor?
    /// Whether a module takes the lock for its own work, and reports it in its own metrics and logs.
    package private(set) var isOfModule: Bool = false

    package var forModule: LockOptions {
        var options: LockOptions = self
        options.isOfModule = true
        return options
    }

    /// Options with the given values.
    @inline(never)  // An async caller would keep room for each piece for as long as it waits.
    public init(
        ttl: Duration = .seconds(10),
        wait: WaitPolicy = .forever,
        maximumHold: Duration? = nil,
        minimumHold: Duration? = nil,
        cancellationMargin: Duration? = nil,
        label: String? = nil,
        note: String? = nil,
        isReentrant: Bool = false,
        isFair: Bool = false,
        allowsHandOver: Bool = true,
        priority: Int = 0,
        recordedGrants: Int = 0
    ) {
        self.ttl = ttl
        self.wait = wait
        self.maximumHold = maximumHold
        self.minimumHold = minimumHold
        self.cancellationMargin = cancellationMargin
        self.label = label
        self.note = note
        self.isReentrant = isReentrant
        self.isFair = isFair
        self.allowsHandOver = allowsHandOver
        self.priority = priority
        self.recordedGrants = recordedGrants
    }

}
