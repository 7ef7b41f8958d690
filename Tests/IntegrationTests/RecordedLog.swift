// SPDX-License-Identifier: Apache-2.0

import Logging
import TestSupport

/// The warnings and errors of a logger, each as its message followed by its metadata.
struct RecordedLog: LogHandler {
    let lines = Shared<[String]>([])
    var metadata: Logger.Metadata = [:]
    var logLevel: Logger.Level = .warning

    var logger: Logger { Logger(label: "test") { _ in self } }

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) { lines.change { $0.append("\(event.message) \(event.metadata ?? [:])") } }

    func lines(containing text: String) -> [String] { lines.value.filter { $0.contains(text) } }
}
