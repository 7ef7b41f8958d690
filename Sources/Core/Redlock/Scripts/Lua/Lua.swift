// SPDX-License-Identifier: Apache-2.0

import LockCore

/// Pieces of Lua that more than one script has.
///
/// Each names the parameters and variables that it needs.
enum Lua {
    /// Leaves the time of the node in `now`, in milliseconds.
    static let readClock = """
        local time = redis.call('TIME')
        local now = time[1] * 1000 + math.floor(time[2] / 1000)
        """

    /// The answer for a lock that is held for another `left` milliseconds: -1 - left, or `heldForEver`.
    static let refusal = "left < 0 and \(heldForEver) or -1 - left"

    /// The lowest number that Lua, which counts in doubles, tells from its neighbours.
    static let heldForEver = 1 - FencingToken.highestOnNodes

    /// Ends with 0 unless the node's record is the admitted one, and leaves the record in `admitted`.
    ///
    /// Needs `record` and `admission`.
    static let requireAdmission = """
        local admitted = redis.call('GET', record)
        if not admitted or string.sub(admitted, 1, \(idLength)) ~= string.sub(admission, -\(idLength)) then return 0 end
        """

    private static let idLength = RecordID.digitCount
}
