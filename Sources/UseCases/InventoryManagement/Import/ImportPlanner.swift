// SPDX-License-Identifier: Apache-2.0

/// Compares the entries of an import with the levels of the store, before anything is written.
struct ImportPlanner {
    /// A level that has moved since the export of a row that is not edited.
    struct Drift: Sendable {
        let exported: StockVersion
        let level: StockLevel
    }

    /// A level that has moved since an interrupted attempt imported its row.
    struct ResumedRow: Sendable {
        let index: Int
        let level: StockLevel
        let batch: ImportBatch
    }

    private(set) var plan: StockImport = StockImport()
    private(set) var drifts: [Drift] = []
    private(set) var resumedRows: [ResumedRow] = []
    private let earlier: ImportProgress
    private var names: NewNames
    /// The index of the first row that no level has reached yet.
    private var nextRow: Int = 0
    private var conflicts: [String] = []
    private var shortfalls: [Shortfall] = []
    private var hasLevels: Bool = false

    init(_ entries: [StockQuantity], after earlier: ImportProgress) throws(StockError) {
        self.earlier = earlier
        // Sorted batches write each index page only once. Indices are faster to move than entries.
        let places: [StockPlace] = entries.map(\.place)
        plan.rows = places.indices.sorted { places[$0] < places[$1] }.map { StockImport.Row(entry: entries[$0]) }
        // The first attempt has checked the names, perhaps when the store was empty.
        names = NewNames(earlier.applied.isEmpty ? places : [])
        for index in plan.rows.indices {
            let entry: StockQuantity = plan.rows[index].entry
            try entry.validate()
            guard index == 0 || plan.rows[index - 1].entry.place != entry.place else {
                throw .invalid("\(entry.sku) at \(entry.location) is listed twice")
            }
            if appliedBatch(of: index) != nil { plan.rows[index].outcome = .notApplied }
        }
        if plan.notAppliedCount > 0 { plan.warnings = ["\(plan.notAppliedCount) rows were imported by an earlier run"] }
    }

    private func appliedBatch(of index: Int) -> ImportBatch? { earlier.applied[index - index % ImportBatch.size] }

    /// Takes the next level of the store, in the order of their SKUs and locations.
    mutating func compare(with level: StockLevel) {
        names.remove(namesOf: level)
        hasLevels = true
        while nextRow < plan.rows.count, plan.rows[nextRow].entry.place < level.place { nextRow += 1 }
        guard nextRow < plan.rows.count, plan.rows[nextRow].entry.place == level.place else { return }
        let outcome: StockImport.Outcome = outcome(of: plan.rows[nextRow].entry, at: level)
        plan.rows[nextRow].onHand = level.onHand
        plan.rows[nextRow].outcome = outcome
    }

    private mutating func outcome(of entry: StockQuantity, at level: StockLevel) -> StockImport.Outcome {
        guard entry.quantity != level.onHand else { return .unchanged }
        if let batch = appliedBatch(of: nextRow) {
            if !earlier.isFinished { resumedRows.append(ResumedRow(index: nextRow, level: level, batch: batch)) }
            return .notApplied
        }
        if let exported = entry.exportedVersion, exported.onHand == entry.quantity {
            drifts.append(Drift(exported: exported, level: level))
            return .notApplied
        }
        if let conflict = entry.exportedVersion?.conflict(with: level) {
            conflicts.append(conflict)
            return .notApplied
        }
        return outcome(ofSetting: entry, at: level)
    }

    /// Takes the rows whose level another import or a count has set since the interrupted attempt did.
    ///
    /// Only the caller knows which of the two is right.
    mutating func reconsider(_ overwritten: [ResumedRow], isRestoring: Bool) {
        for row in overwritten {
            if isRestoring {
                let outcome: StockImport.Outcome = outcome(ofSetting: plan.rows[row.index].entry, at: row.level)
                plan.rows[row.index].outcome = outcome
            } else {
                conflicts.append(
                    "\(row.level.sku) at \(row.level.location) was imported or counted again after this import was interrupted, and has \(row.level.onHand)"
                )
            }
        }
    }

    private mutating func outcome(ofSetting entry: StockQuantity, at level: StockLevel) -> StockImport.Outcome {
        let promised: Int = level.held + level.backordered - level.backorderLimit
        guard entry.quantity < promised else { return .changed }
        shortfalls.append(Shortfall(sku: level.sku, requested: promised, available: entry.quantity))
        conflicts.append("\(level.sku) at \(level.location) would have \(entry.quantity), and buyers hold \(promised)")
        return .notApplied
    }

    /// The conflicts of exported rows whose level is gone; only an empty store takes the rows of another store.
    private var removals: [String] {
        guard hasLevels, earlier.applied.isEmpty else { return [] }
        return plan.rows.filter { $0.outcome == .created && ($0.entry.exportedVersion ?? .absent) != .absent }.map {
            "\($0.entry.sku) at \($0.entry.location) was removed since the export, or is from another store"
        }
    }

    /// Returns the plan, or throws an error that lists everything that the caller must declare or correct.
    ///
    /// - Parameter unexplained: The drifts that sales and deliveries do not account for.
    func result(unexplained: [Drift], newLocations: [String], allowsNewSKUs: Bool) throws(StockError) -> StockImport {
        let undeclared: [String] = names.problems(newLocations: newLocations, allowsNewSKUs: allowsNewSKUs)
        let corrections: [String] =
            removals
            + unexplained.map {
                "\($0.level.sku) at \($0.level.location) has \($0.level.onHand), not \($0.exported.onHand), and sales and deliveries "
                    + "since the export do not explain that"
            }
        var reasons: [String] = (conflicts + corrections).truncatedForDisplay
        if conflicts.count + corrections.count > shortfalls.count {
            reasons.append(
                "edit a new export instead, or pass --restore to set the file's quantities, which also undoes later sales"
            )
        }
        guard !reasons.isEmpty || !undeclared.isEmpty else { return plan }
        let code: StockError.Code = shortfalls.isEmpty ? .countOutdated : .insufficient
        throw StockError(
            undeclared.isEmpty ? code : .invalidArgument,
            reasons: reasons + undeclared,
            shortfalls: shortfalls,
            plan: plan
        )
    }
}
