// SPDX-License-Identifier: Apache-2.0

/// How often something was done in one round, and how long it took; nil where that was not measured.
struct RateMeasurement: Sendable, Decodable {
    var perSecond: Double?
    var latency: Latency?
    var peakMemoryBytes: Int?
}

extension RateMeasurement {
    /// Has so many tasks run the body again and again.
    init(tasks: Int, seconds: Double, _ body: @escaping @Sendable () async throws -> Void) async throws {
        let begun = ContinuousClock.now
        let end = begun + .seconds(seconds)
        let times = try await withThrowingTaskGroup(of: [Int64].self) { group in
            for _ in 0..<tasks {
                group.addTask {
                    var times: [Int64] = []
                    while true {
                        let start = ContinuousClock.now
                        guard start < end else { return times }
                        try await body()
                        times.append(Int64((ContinuousClock.now - start) / .nanoseconds(1)))
                    }
                }
            }
            return try await group.reduce(into: []) { $0 += $1 }
        }
        self.init(
            perSecond: Double(times.count) / ((ContinuousClock.now - begun) / .seconds(1)),
            latency: Latency(nanoseconds: times)
        )
    }
}

extension Latency {
    /// Nil without any times.
    init?(nanoseconds times: [Int64]) {
        var record = LatencyRecord()
        for time in times { record.record(nanoseconds: time) }
        guard let latency = record.latency else { return nil }
        self = latency
    }
}

/// A row whose rounds are rates.
protocol RateRow: MeasuredRow {
    var rounds: [RateMeasurement] { get }
}

extension RateRow {
    func median(_ value: (RateMeasurement) -> Double?) -> Double? { rounds.compactMap(value).median }

    /// The median of what is made of each round and that of another row.
    func median(with other: Self, _ value: (RateMeasurement, RateMeasurement) -> Double?) -> Double? {
        zip(rounds, other.rounds).compactMap(value).median
    }

    /// How much it does in a second, as a part of what another row does.
    func rate(to other: Self) -> Double? {
        median(with: other) { own, other in
            guard let own = own.perSecond, let other = other.perSecond, other > 0 else { return nil }
            return own / other
        }
    }

    /// The columns of a report: how many in a second, and p50 and p99 in milliseconds.
    var figures: [String] {
        func text(_ value: Double?, decimals: Int) -> String {
            value.map { NumberText.grouped($0, decimals: decimals) } ?? "-"
        }
        return [
            text(median(\.perSecond), decimals: 0), text(median { $0.latency.map { $0.median / 1_000 } }, decimals: 3),
            text(median { $0.latency.map { $0.p99 / 1_000 } }, decimals: 3),
        ]
    }
}
