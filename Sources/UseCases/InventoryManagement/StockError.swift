// SPDX-License-Identifier: Apache-2.0

package import FencedStorage
import FoundationSubset
public import RedlockSupport

/// An error from an inventory operation.
///
/// The request changed nothing, except after `outcomeUnknown`, a partial import, or the failed commit of an expired
/// hold, which releases it.
public struct StockError: CodedError, Hashable {
    /// The kinds of inventory errors; future versions may add more.
    public struct Code: ErrorCode, CustomStringConvertible {
        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }

        /// Too few units are available: see ``StockError/shortfalls``, and reduce the request or refund the payment.
        public static let insufficient = Code("insufficient")
        /// The SKU does not exist, or not at that location: receive or define it first.
        public static let unknownArticle = Code("unknownArticle")
        /// The key has no hold, or its hold was purged: check the key, and refund any payment that is not committed.
        public static let unknownHold = Code("unknownHold")
        /// The hold's state does not allow the operation: check it with ``Inventory/hold(_:)``.
        ///
        /// After a failed commit, refund the payment. A new order needs a new key.
        public static let holdEnded = Code("holdEnded")
        /// The key was already used for a different request: use a new key.
        public static let keyReused = Code("keyReused")
        /// The key predates the retained keys, so the request may already have been applied: check your own records.
        public static let keyTooOld = Code("keyTooOld")
        /// The level changed after the count began or the row was exported: count or export it again.
        public static let countOutdated = Code("countOutdated")
        /// Another count of this SKU and location is in progress: retry later.
        public static let countUnderWay = Code("countUnderWay")
        /// The SKU still has units on hand, held, backordered or incoming: sell, release or write them off first.
        public static let stillStocked: Code = Code("stillStocked")
        /// The database is unavailable: retry with the same key.
        public static let storeUnavailable = Code("storeUnavailable")
        /// The database rejected the request, and a retry cannot help: fix the constraint, encoding, privilege or disk.
        public static let storeRejected: Code = Code("storeRejected")
        /// A newer version of this package wrote the data: upgrade this program.
        public static let newerSchema = Code("newerSchema")
        /// A count could not get its lock because too few lock nodes are available: retry later.
        public static let locksUnavailable = Code("locksUnavailable")
        /// The database did not respond and may have committed the change: retry with the same key.
        public static let outcomeUnknown = Code("outcomeUnknown")
        /// An argument or a configuration value is invalid: correct it as the message describes.
        public static let invalidArgument = Code("invalidArgument")
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help.
    public var isTransient: Bool {
        [.storeUnavailable, .outcomeUnknown, .locksUnavailable, .countUnderWay].contains(code)
    }

    /// Whether the request itself is at fault.
    public var isPermanent: Bool { code == .storeRejected ? isCausedByData : !isTransient && code != .newerSchema }

    /// Whether the store has rejected the request's data, as opposed to needing an operator.
    private var isCausedByData: Bool = false
    /// A description of the failure and its remedy.
    public let message: String
    /// The SKUs that are short; empty unless the code is `insufficient`.
    public let shortfalls: [Shortfall]
    /// The reasons for which an import was refused before its first write; empty for other errors.
    package private(set) var reasons: [String] = []
    /// The plan of that import, if its entries were valid.
    package private(set) var plan: StockImport?

    init(_ code: Code, _ message: String, shortfalls: [Shortfall] = []) {
        self.code = code
        self.message = message
        self.shortfalls = shortfalls
    }

    init(_ code: Code, reasons: [String], shortfalls: [Shortfall] = [], plan: StockImport? = nil) {
        self.init(code, reasons.joined(separator: "\n"), shortfalls: shortfalls)
        self.reasons = reasons
        self.plan = plan
    }
}

extension StockError {
    /// The error's message.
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
                error.rejectionMessage != nil ? .storeRejected : .storeUnavailable,
                error.rejectionMessage ?? "the stock cannot be used now: \(error)"
            )
            isCausedByData = error.isPermanent
        }
    }
}

extension StockError: ClassifiedError {
    package var failureKind: FailureKind? {
        switch code {
        case .countUnderWay: .busy
        case .insufficient, .holdEnded, .keyReused, .countOutdated, .stillStocked: .conflict
        case .outcomeUnknown: .interrupted
        default: isTransient ? .unavailable : nil
        }
    }
}
