// SPDX-License-Identifier: Apache-2.0

import LockCore

/// The owner token under which each node has the key of one attempt.
///
/// A node whose vote came too late gets the spare token, if it is to have the key after all: the release of the first
/// one may still be on its way there, and must not find it.
struct NodeTokens {
    let first: OwnerToken
    private var nodesWithSpare: NodeSet

    init(_ first: OwnerToken, nodesWithSpare: NodeSet = []) {
        self.first = first
        self.nodesWithSpare = nodesWithSpare
    }

    subscript(node: Int) -> OwnerToken {
        nodesWithSpare.contains(node) ? first.spare : first
    }

    /// Calls the body for each token that some of the nodes have, with these nodes.
    func split(_ nodes: NodeSet, _ body: (OwnerToken, NodeSet) -> Void) {
        let (withFirst, withSpare) = (nodes.subtracting(nodesWithSpare), nodes.intersection(nodesWithSpare))
        if !withFirst.isEmpty { body(first, withFirst) }
        if !withSpare.isEmpty { body(first.spare, withSpare) }
    }

    /// Takes the spare token for that of a node from now on; false if it was so before.
    ///
    /// For a caller that has the owner token and no lease: it does not know which nodes have the spare one.
    mutating func turnToSpare(on node: Int) -> Bool {
        defer { nodesWithSpare.insert(node) }
        return !nodesWithSpare.contains(node)
    }
}
