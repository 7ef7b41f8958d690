// SPDX-License-Identifier: Apache-2.0

/// What is measured of sessions in every round, and what came of it.
struct SessionRow: MeasuredRow {
    enum Workload: String, CaseIterable {
        /// Requests in one process, each with the next of many sessions: how many are served in a second.
        case requests
        /// Requests that come at once and want one session alone: how long it takes from one to the next.
        case handOver = "hand-over"
        /// A service with the same handlers, to which wrk sends requests.
        case http
    }

    enum Subject: String {
        /// The limit: what a usual session store asks Redis for each request.
        case getAndSet = "GET and SET"
        /// The same with what such a store does besides: it decodes the values, and encodes them again.
        case usualStore = "GET and SET, JSON"
        /// The limit of a service: the handler without a session.
        case noSession = "no session"
        case readOnly
        case merge
        case exclusive
        /// A lock in Redis that is asked for again every 100 ms.
        case lock = "redis-py's Lock"
        case flask = "Flask-Session"
        case lockedFlask = "Flask-Session, Lock"
        case django = "django-redis"
        case lockedDjango = "django-redis, Lock"

        /// What `session-peers` calls it; nil for what needs no Python.
        var peer: String? {
            switch self {
            case .getAndSet, .usualStore, .noSession, .readOnly, .merge, .exclusive: nil
            case .lock: "lock"
            case .flask: "flask"
            case .lockedFlask: "locked-flask"
            case .django: "django"
            case .lockedDjango: "locked-django"
            }
        }
    }

    let workload: Workload
    let subject: Subject
    /// How many requests are under way at a time.
    let concurrency: Int
    var rounds: [SessionMeasurement] = []
    /// Why it was not measured; nil if it was.
    var obstacle: String?

    /// What is measured, for people to read.
    var title: String { "\(subject.rawValue), \(concurrency) \(concurrency == 1 ? "request" : "requests") at a time" }

    func median(_ value: (SessionMeasurement) -> Double?) -> Double? { rounds.compactMap(value).median }

    /// How many times as many requests are served as with another subject: the median of the ratios of each round.
    func rate(to other: SessionRow) -> Double? {
        zip(rounds, other.rounds).compactMap { own, other in
            other.requestsPerSecond > 0 ? own.requestsPerSecond / other.requestsPerSecond : nil
        }.median
    }
}

/// What was measured of sessions in one round; a process that measures prints this as one line of JSON.
struct SessionMeasurement: Codable, Sendable {
    var seconds: Double
    /// How many requests were answered.
    var requests: Int
    /// Processor time of the process with the handlers, in seconds.
    var processorSeconds: Double?
    /// How often the Redis server wrote a value.
    var writes: Int?
    /// How long wrk waited for its answers.
    var latency: Latency?
    /// When each handler had the one session, of requests that came at once.
    var bursts: [[Hold]]?

    var requestsPerSecond: Double { Double(requests) / seconds }
    var processorMicrosecondsPerRequest: Double? { processorSeconds.map { $0 * 1e6 / Double(requests) } }
    var writesPerRequest: Double? { writes.map { Double($0) / Double(requests) } }

    /// How long it took from the end of one handler to the beginning of the next, while requests waited.
    var handOver: Latency? {
        var gaps = LatencyRecord()
        for gap in timelines.flatMap(\.gaps) { gaps.record(nanoseconds: gap) }
        return gaps.latency
    }

    /// How often two handlers had the session at once.
    var overlaps: Int { timelines.map(\.overlapCount).reduce(0, +) }

    private var timelines: [HoldTimeline] { (bursts ?? []).map(HoldTimeline.init) }
}
