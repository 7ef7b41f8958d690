// SPDX-License-Identifier: Apache-2.0

package import FencedStorage
import FoundationSubset
public import RedlockSupport

/// Why a request changed nothing of the stock, unless the code is `outcomeUnknown`.
public struct StockError: CodedError, Hashable {
    /// The kinds of errors; more may come.
    public struct Code: ErrorCode, CustomStringConvertible {
        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }

        /// There is too little; ``StockError/shortfalls`` tells of what, for all articles at once.
        public static let insufficient = Code("insufficient")
        /// There is no such article, or not at that location: receive or define it first.
        public static let unknownArticle = Code("unknownArticle")
        /// There is no hold with that key.
        public static let unknownHold = Code("unknownHold")
        /// The hold was released, has expired, or was sold in another way.
        public static let holdEnded = Code("holdEnded")
        /// The key belongs to another request.
        public static let keyReused = Code("keyReused")
        /// The key is older than the oldest that is remembered, so that the request may have had its effect.
        public static let keyTooOld = Code("keyTooOld")
        /// The stock has changed since it was counted: count it again.
        public static let countOutdated = Code("countOutdated")
        /// Another person or program counts the article at that location.
        public static let countUnderWay = Code("countUnderWay")
        /// The database cannot be used.
        public static let storeUnavailable = Code("storeUnavailable")
        /// The store rejected the request, and a retry cannot help: a constraint, an encoding, a privilege or a full disk.
        public static let storeRejected: Code = Code("storeRejected")
        /// A newer version of this package has written what was to be read: update this program.
        public static let newerSchema = Code("newerSchema")
        /// Too few lock nodes can be used.
        public static let locksUnavailable = Code("locksUnavailable")
        /// The database did not answer, and may have made the change: make the same request again, with the same key.
        public static let outcomeUnknown = Code("outcomeUnknown")
        /// An argument cannot be used.
        public static let invalidArgument = Code("invalidArgument")
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help.
    public var isTransient: Bool {
        [.storeUnavailable, .outcomeUnknown, .locksUnavailable, .countUnderWay].contains(code)
    }

    /// What happened, and what to do.
    public let message: String
    /// What there is too little of, by article; empty for other errors.
    public let shortfalls: [Shortfall]
    /// Why an import was refused before its first write; empty for other errors.
    package private(set) var reasons: [String] = []

    init(_ code: Code, _ message: String, shortfalls: [Shortfall] = []) {
        (self.code, self.message, self.shortfalls) = (code, message, shortfalls)
    }

    init(_ code: Code, reasons: [String], shortfalls: [Shortfall] = []) {
        self.init(code, reasons.joined(separator: "\n"), shortfalls: shortfalls)
        self.reasons = reasons
    }
}

extension StockError {
    /// What happened, and what to do.
    public var description: String { message }
}

extension StockError {
    static func insufficient(_ shortfalls: [Shortfall]) -> StockError {
        let texts = shortfalls.map { "\($0.sku): \($0.available) of \($0.requested)" }
        return StockError(
            .insufficient,
            "insufficient stock of \(texts.joined(separator: ", "))",
            shortfalls: shortfalls
        )
    }

    static func unknownArticle(at place: StockPlace) -> StockError {
        StockError(.unknownArticle, "there is no \(place.sku) at \(place.location): receive it there first")
    }

    static func unknownHold(_ key: String) -> StockError {
        StockError(.unknownHold, "there is no hold with the key \(key), or it was purged")
    }

    static func holdEnded(_ hold: Hold) -> StockError {
        let what =
            switch hold.state {
            case .committed: "was sold already"
            case .released: "was released, and cannot be sold any more: a new order needs another key"
            case .expired: "has expired: reserve again"
            case .broken: "was ended, as units are damaged or lost: a new order needs another key"
            case .active: "is active"
            }
        return StockError(.holdEnded, "the hold \(hold.key) \(what)")
    }

    static func keyReused(_ name: String) -> StockError {
        StockError(.keyReused, "the key \(name) belongs to another request: each request needs a key of its own")
    }

    static let unconfirmedChange: StockError = StockError(
        .outcomeUnknown,
        "the database did not respond, and may have committed the change: retry with the same key"
    )
}

extension StockError: StorageErrorTranslation {
    package init(_ error: StorageError) {
        switch error.code {
        case .outcomeUnknown: self = .unconfirmedChange
        case .newerSchema: self.init(.newerSchema, error.message)
        case .invalidArgument: self.init(.invalidArgument, error.message)
        default:
            self.init(
                error.rejection != nil ? .storeRejected : .storeUnavailable,
                error.rejection ?? "the stock cannot be used now: \(error)"
            )
        }
    }
}
