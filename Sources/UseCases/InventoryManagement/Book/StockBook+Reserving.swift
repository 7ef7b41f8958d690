// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// What a buyer asks for.
struct Reservation: Sendable {
    let key: IdempotencyKey
    /// One line for each article.
    let lines: [StockLine]
    let time: Duration
    /// How long a hold may live in all.
    let longest: Duration
    /// The key of the hold that it takes the place of.
    let replacedKey: String?
    let whenShort: ShortageRule
    let locations: LocationChoice

    /// What another request with the same key is compared with.
    var request: String { "\(whenShort.rawValue)\n\(lines.text)" }
}

/// The policy for a reservation that exceeds the available stock.
@nonexhaustive public enum ShortageRule: String, Hashable, Sendable {
    /// Throws `insufficient` and reserves nothing.
    case refuse
    /// Reserves the available units and reports the rest in ``Hold/shortfalls``; throws `insufficient` if none are.
    case takeWhatThereIs
    /// Backorders the missing units, and throws `insufficient` beyond ``StockLevel/backorderLimit``.
    case backorder
}

extension StockBook {
    mutating func reserve(_ reservation: Reservation) throws(StockError) -> Hold {
        let key = reservation.key
        let former = holds[Name(key.name)]
        if var former {
            // The key was released before its reservation arrived.
            if former.lines.isEmpty, former.state == .released { throw .holdEnded(former) }
            let binding: [String] = reservation.locations.binding
            // Holds of 0.2.0 have no binding.
            let isSamePlace: Bool =
                former.binding == binding
                || former.binding.isEmpty && former.lines.allSatisfy { binding.contains($0.location) }
            guard former.unboundRequest == reservation.request, isSamePlace else { throw .keyReused(key.name) }
            switch former.state {
            case .active where former.expiryTime >= now: return former
            case .active:
                // Its time is over, and its units were not freed yet: it is kept for longer, as far as a hold can be.
                former.expiryTime = min(now + reservation.time, former.createdTime + reservation.longest)
                if former.expiryTime > now {
                    holds[Name(key.name)] = former
                    return former
                }
                end(former, as: .expired)
            case .committed: return former
            // Its units were freed, and nothing was sold: they are reserved again.
            case .expired: break
            default: throw .holdEnded(former)
            }
        } else {
            try requireRemembered(key)
        }
        let wanted = former?.wanted ?? reservation.lines
        // An order that found too little has no hold.
        if let replacedKey = reservation.replacedKey, holds[Name(replacedKey)] != nil { _ = try release(replacedKey) }
        let (lines, shortfalls) = try holdUnits(wanted, by: reservation.locations, reservation.whenShort)
        let hold = Hold(
            key: key.name,
            lines: lines,
            shortfalls: shortfalls,
            keyTime: UnixTime(key.created),
            createdTime: now,
            expiryTime: now + reservation.time,
            request: ([reservation.request] + reservation.locations.binding).joined(separator: String(Hold.bindingMark))
        )
        holds[Name(hold.key)] = hold
        return hold
    }

    /// Makes a hold of its own of some units.
    mutating func split(_ lines: [StockLine], of key: String, as part: IdempotencyKey) throws(StockError) -> Hold {
        let request = "\(key)\n\(lines.text)"
        if let former = holds[Name(part.name)] {
            guard former.unboundRequest == request else { throw .keyReused(part.name) }
            return former
        }
        try requireRemembered(part)
        var hold = try activeHold(key)
        let partLines = try hold.removeUnits(lines)
        guard !hold.lines.isEmpty else {
            throw StockError(.invalidArgument, "these are all units of the hold \(key): there is nothing to split")
        }
        holds[Name(key)] = hold
        let newHold = Hold(
            key: part.name,
            lines: partLines,
            shortfalls: [],
            keyTime: UnixTime(part.created),
            createdTime: hold.createdTime,
            expiryTime: hold.expiryTime,
            request: request + hold.request[hold.unboundRequest.endIndex...]
        )
        holds[Name(part.name)] = newHold
        return newHold
    }

    /// Holds units of all articles, or of none.
    mutating func holdUnits(
        _ wanted: [StockLine],
        by choice: LocationChoice,
        _ rule: ShortageRule
    ) throws(StockError) -> (lines: [Hold.Line], shortfalls: [Shortfall]) {
        let candidates = levels(of: Set(wanted.map(\.article)))
        let known: Set<Name> = Set(candidates.map(\.article))
        let unknown = wanted.filter { !known.contains($0.article) }.map(\.sku)
        guard unknown.isEmpty else {
            throw StockError(
                .unknownArticle,
                "there is no \(unknown.joined(separator: ", ")): receive it first"
            )
        }
        // Named twice, a location would give its units twice.
        var seen: Set<Name> = []
        let locations = choice.order(wanted, candidates).filter { seen.insert(Name($0)).inserted }
        var (lines, shortfalls) = ([Hold.Line](), [Shortfall]())
        for line in wanted {
            let places = locations.map { StockPlace(sku: line.sku, location: $0) }.filter { levels[$0] != nil }
            let there = places.reduce(0) { $0 + (levels[$1]?.available ?? 0) }
            var missing = line.quantity
            func allot(_ limit: (StockLevel) -> Int, isBackordered: Bool) -> [Hold.Line] {
                places.compactMap { place in
                    guard missing > 0, let level = levels[place] else { return nil }
                    let quantity = min(missing, limit(level))
                    guard quantity > 0 else { return nil }
                    missing -= quantity
                    return Hold.Line(
                        sku: place.sku,
                        location: place.location,
                        quantity: quantity,
                        backordered: isBackordered ? quantity : 0
                    )
                }
            }
            lines += allot(\.available, isBackordered: false)
            if rule == .backorder { lines += allot({ $0.orderable - $0.available }, isBackordered: true) }
            if missing > 0 { shortfalls.append(Shortfall(sku: line.sku, requested: line.quantity, available: there)) }
        }
        guard shortfalls.isEmpty || rule == .takeWhatThereIs && !lines.isEmpty else {
            throw .insufficient(shortfalls)
        }
        lines = lines.mergedByPlace()
        for line in lines { levels[line.place]?.held += line.quantity }
        return (lines, shortfalls)
    }

    // MARK: Time

    /// Keeps a hold for longer: until a time from now, if that is later.
    ///
    /// - Parameter longest: how long a hold may live in all.
    mutating func extend(_ key: String, for time: Duration, longest: Duration) throws(StockError) -> Hold {
        var hold = try activeHold(key)
        hold.expiryTime = max(hold.expiryTime, min(now + time, hold.createdTime + longest))
        holds[Name(key)] = hold
        return hold
    }

    /// Frees the units of buyers who took too long; holds whose articles others have locked are left for later.
    ///
    /// - Parameter kept: the keys of holds that a request is about: a payment that comes late still counts.
    mutating func expireHolds(except kept: Set<Name>) {
        for hold in holds.values where hold.state == .active && hold.expiryTime < now && !kept.contains(Name(hold.key))
        {
            if hold.lines.allSatisfy({ levels[$0.place] != nil }) { end(hold, as: .expired) }
        }
    }

    // MARK: Ends

    mutating func release(_ key: String) throws(StockError) -> Hold {
        let hold = try self.hold(key)
        switch hold.state {
        case .active: return end(hold, as: .released)
        case .committed: throw .holdEnded(hold)
        case .expired:
            // Its units were freed. From now on, a late payment does not take others.
            var hold = hold
            hold.state = .released
            holds[Name(key)] = hold
            return hold
        default: return hold
        }
    }

    /// Releases a hold, or records an empty one, so that a reservation that arrives later is refused.
    mutating func releaseOrBlock(_ key: IdempotencyKey) throws(StockError) -> Hold {
        guard holds[Name(key.name)] == nil else { return try release(key.name) }
        try requireRemembered(key)
        let empty: Hold = Hold(
            key: key.name,
            lines: [],
            shortfalls: [],
            keyTime: UnixTime(key.created),
            createdTime: now,
            expiryTime: now,
            request: ""
        )
        return end(empty, as: .released)
    }

    /// Gives back the units of an active hold.
    @discardableResult
    mutating func end(_ former: Hold, as state: Hold.State) -> Hold {
        var hold = former
        (hold.state, hold.endTime) = (state, now)
        free(hold.lines)
        holds[Name(hold.key)] = hold
        return hold
    }

    func hold(_ key: String) throws(StockError) -> Hold {
        guard let hold = holds[Name(key)] else { throw .unknownHold(key) }
        return hold
    }

    func activeHold(_ key: String) throws(StockError) -> Hold {
        let hold = try hold(key)
        guard hold.state == .active else { throw .holdEnded(hold) }
        return hold
    }
}

extension Hold {
    var lineIndices: [Name: [Int]] { Dictionary(grouping: lines.indices) { lines[$0].article } }

    /// What its buyer still wants of it: what it has, without units that have become a hold of their own, and what was missing.
    fileprivate var wanted: [StockLine] {
        let missing = shortfalls.map { StockLine($0.sku, $0.requested - $0.available) }
        return (lines.totals + missing).totals
    }

    /// Takes units out of the hold, first those that are there.
    ///
    /// - Throws: ``StockError`` with `invalidArgument` if it has fewer.
    mutating func removeUnits(_ wanted: [StockLine]) throws(StockError) -> [Line] {
        var part: [Line] = []
        let indices: [Name: [Int]] = lineIndices
        for line in wanted {
            var missing = line.quantity
            let own: [Int] = indices[line.article] ?? []
            var owed: Int = max(0, missing - own.reduce(0) { $0 + lines[$1].quantity - lines[$1].backordered })
            for index in own {
                let there: Int = min(missing - owed, lines[index].quantity - lines[index].backordered)
                let quantity: Int = there + min(owed, lines[index].backordered)
                guard quantity > 0 else { continue }
                owed -= quantity - there
                var taken = lines[index]
                (taken.quantity, taken.backordered) = (quantity, quantity - there)
                lines[index].quantity -= quantity
                lines[index].backordered -= taken.backordered
                missing -= quantity
                part.append(taken)
            }
            guard missing == 0 else {
                throw StockError(
                    .invalidArgument,
                    "the hold \(key) has \(line.quantity - missing) units of \(line.sku), and not \(line.quantity)"
                )
            }
        }
        lines.removeAll { $0.quantity == 0 }
        return part
    }
}

extension [Hold.Line] {
    /// One line for each article and location.
    fileprivate func mergedByPlace() -> [Hold.Line] {
        var sums: [StockPlace: Hold.Line] = [:]
        for line in self {
            sums[line.place, default: Hold.Line(sku: line.sku, location: line.location, quantity: 0)].quantity +=
                line.quantity
            sums[line.place]?.backordered += line.backordered
        }
        return sums.values.sorted { $0.place < $1.place }
    }
}
