// SPDX-License-Identifier: Apache-2.0

package import Testing

/// What a trial measured, beside what was asked: printed as a table, whatever came out of it.
package struct TrialReport {
    private let title: String
    private var lines: [(name: String, asked: String, measured: String)] = []

    /// A report without any lines.
    package init(_ title: String) {
        self.title = title
    }

    /// Adds a figure for which nothing is asked.
    package mutating func tell(_ name: String, _ measured: String) {
        lines.append((name, "", measured))
    }

    /// Adds a figure, and fails the test where it is not as it must be.
    package mutating func expect(
        _ name: String,
        _ asked: String,
        _ measured: String,
        _ isFulfilled: Bool,
        sourceLocation: SourceLocation = #_sourceLocation
    ) {
        lines.append((name, asked, measured + (isFulfilled ? "" : "  <- not fulfilled")))
        #expect(isFulfilled, "\(name): \(measured), and \(asked) was asked", sourceLocation: sourceLocation)
    }

    /// Prints all lines in columns.
    package func print() {
        let header = (name: title, asked: "asked", measured: "measured")
        let (names, asked) = ([header] + lines).reduce(into: (0, 0)) { widths, line in
            widths = (max(widths.0, line.name.count), max(widths.1, line.asked.count))
        }
        for line in [header] + lines {
            let name = line.name.padding(to: names)
            Swift.print("\(name)  \(line.asked.padding(to: asked))  \(line.measured)")
        }
    }
}

extension String {
    fileprivate func padding(to count: Int) -> String {
        self + String(repeating: " ", count: max(0, count - self.count))
    }
}

extension [Duration] {
    /// What so many percent of them do not pass; zero if there are none.
    package func percentile(_ percent: Int) -> Duration {
        let sorted = self.sorted()
        return sorted.isEmpty ? .zero : sorted[Swift.min(sorted.count - 1, sorted.count * percent / 100)]
    }

    /// Their number, and how long they are.
    package var summary: String {
        let milliseconds = [percentile(50), percentile(99), self.min() ?? .zero, self.max() ?? .zero]
            .map { Int($0 / .milliseconds(1)) }
        return
            "p50 \(milliseconds[0]) ms, p99 \(milliseconds[1]) ms, \(milliseconds[2]) to \(milliseconds[3]) ms (\(count))"
    }
}
