// SPDX-License-Identifier: Apache-2.0

/// A set of tasks that would run after each other without end.
struct TaskCycle {
    /// The tasks, each of which runs after the next, and the last after the first.
    let names: [String]

    /// Finds a cycle, in linear time.
    ///
    /// - Parameter predecessors: The task that each task runs after, by name.
    init?(predecessors: [String: String]) {
        var visited: Set<String> = []
        for start in predecessors.keys.sorted() {
            var path: [String] = []
            var next: String? = start
            while let name = next, visited.insert(name).inserted {
                path.append(name)
                next = predecessors[name]
            }
            guard let next, let index = path.firstIndex(of: next) else { continue }
            names = Array(path[index...])
            return
        }
        return nil
    }

    var message: String {
        "these tasks run after each other in a cycle: \((names + [names[0]]).joined(separator: " after "))"
    }
}
