// SPDX-License-Identifier: Apache-2.0

package import Hiredis

/// Who sent a command and is told its reply, on the event loop of the link.
package protocol ReplyReceiver: AnyObject {
    /// The node answered.
    func received(_ reply: RESPValue, from node: Int)

    /// No answer will come; the node may or may not have carried the command out.
    ///
    /// While this runs, commands can still be sent to the node: they are the last that this connection carries, and
    /// their replies are not waited for.
    func failed(_ failure: NodeFailure, at node: Int)
}

/// Who is told when a node can be used and when not, on the event loop of the link.
package protocol NodeLinkDelegate: AnyObject {
    /// Every step of the handshake succeeded; commands can be sent. The replies are those to the delegate's own
    /// handshake commands.
    func linkBecameReady(_ node: Int, handshakeReplies: [RESPValue])

    /// An attempt to connect failed, or a connection ended. The link goes on trying by itself.
    func linkWentDown(_ node: Int, failure: NodeFailure)

    /// The reply timeout of a link was adapted to its latency.
    func linkAdaptedTimeout(_ node: Int, nanoseconds: Int64)
}

extension NodeLinkDelegate {
    /// Does nothing.
    package func linkAdaptedTimeout(_ node: Int, nanoseconds: Int64) {}
}

/// A delegate that can postpone the reply timeout.
package protocol ReplyTimeoutDelegate: NodeLinkDelegate {
    /// Returns whether the connection stays open; it is called again while a reply remains overdue.
    func awaitsOverdueReplies(from node: Int) -> Bool
}
