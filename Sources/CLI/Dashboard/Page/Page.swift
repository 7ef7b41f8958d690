// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import HTMLMarkup

/// The dashboard's main page, rendered for one request.
struct Page {
    let snapshot: Overview.Snapshot
    let viewer: ViewOptions

    /// Wraps the body in a complete HTML document.
    static func document(title: String, head: Markup = "", _ body: Markup) -> String {
        Markup.html(
            """
            <!DOCTYPE html>
            <html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
            <meta name="color-scheme" content="light dark"><title>\(title)</title><link rel="icon" href="data:,">
            <link rel="stylesheet" href="page.css">\(head)</head>
            <body>\(body)</body></html>

            """
        ).text
    }

    var text: String {
        let head = Markup.html(
            "<script src=\"page.js\" defer></script><noscript><meta http-equiv=\"refresh\" content=\"30\"></noscript>"
        )
        let body = Markup.html(
            """
            <header><h1>redlock</h1><p role="status">\(status)</p>
            <form role="search" action="."><input type="search" name="search" value="\(viewer.search)" aria-label="Search" \
            placeholder="Lock, holder, task, unit, saga, SKU"><button>Search</button></form>
            <button id="follow" type="button" hidden>Pause updates</button></header>
            <p id="offline" class="bad" role="alert" hidden>No connection to <code>redlock serve</code>: the data shown is stale.</p>
            <main>\(Fragment.all.map(markup(of:)))</main>\(storeHint)
            <footer>\(viewer.mayAct ? "Actions are allowed" : "Read only") · times are \(ClockText.zone(at: Date())) · \
            <a href="json">JSON</a> · <a href="metrics">metrics</a></footer>
            """
        )
        return Self.document(title: title, head: head, body)
    }

    /// A live-updated region of the page, which is one HTML element identified by its `id`.
    enum Fragment: Hashable {
        case tiles
        case alerts
        case part(Part)
        case journal

        static let all: [Fragment] = [.tiles, .alerts, .journal] + Part.allCases.map(part)
    }

    func markup(of piece: Fragment) -> Markup {
        switch piece {
        case .tiles:
            .html("<nav id=\"tiles\" aria-label=\"Parts\"><ul>\(Part.allCases.filter(shows).map(tile))</ul></nav>")
        case .alerts: alerts
        case .part(let part): shows(part) ? section(part) : Self.hiddenSection(part.rawValue)
        case .journal: journal
        }
    }

    private var storeHint: Markup? {
        snapshot.readings[.stores]?.isInUse == false
            ? .note("Pass `--store` to see tasks, pools, sagas, stock and sessions.") : nil
    }

    private func shows(_ part: Part) -> Bool {
        [.servers, .locks].contains(part) || snapshot.readings[part]?.isInUse == true
            || snapshot.alerts.contains { $0.part == part }
    }

    /// Returns a hidden placeholder that a live update can replace.
    private static func hiddenSection(_ id: String) -> Markup { .html("<section id=\"\(id)\" hidden></section>") }

    // MARK: Summary

    /// Whether the part has work that needs locks while none can be granted.
    private func isStalled(_ part: Part) -> Bool {
        let servers: ServersPanel? = snapshot.readings[.servers]?.panel(named: nil)
        return servers?.diagnosis.hasQuorum == false && [.sagas, .schedules, .pools].contains(part)
            && snapshot.readings[part]?.items.isEmpty == false
    }

    private var verdict: (text: String, tone: Tone) {
        let alerts = snapshot.alerts.map(\.trouble)
        guard let worst = alerts.first else {
            return snapshot.readings.count == Part.allCases.count ? ("Healthy", .good) : ("Reading", .neutral)
        }
        let failures = alerts.count { $0.severity == .failure }
        let counts = [(failures, "failure"), (alerts.count - failures, "warning")].filter { $0.0 > 0 }
        return (counts.map { $0.counting($1) }.joined(separator: ", "), Tone(worst.severity))
    }

    var title: String { "\(verdict.text) · redlock" }

    var status: Markup { .html("<span id=\"status\" class=\"state \(verdict.tone.rawValue)\">\(verdict.text)</span>") }

    private func tile(_ part: Part) -> Markup {
        let reading = snapshot.readings[part]
        let severities = Set(reading?.alerts.map(\.severity) ?? [])
        let worst = isStalled(part) ? .failure : [Alert.Severity.failure, .warning].first(where: severities.contains)
        let headline: String = isStalled(part) ? "stalled: no quorum" : reading?.headline ?? "loading"
        let isReduced: Bool = reading?.items.contains(where: \.panel.isReduced) == true
        let tone = worst.map(Tone.init) ?? (isReduced ? .doubtful : reading?.items.isEmpty == false ? .good : .neutral)
        return .html(
            """
            <li><a class="\(tone.rawValue)" href="#\(part.rawValue)"><b class="state \(tone.rawValue)">\(part.title)</b> \
            <span>\(headline)</span><span class="unseen">\(worst.map { ", \($0.rawValue)" } ?? "")</span></a></li>
            """
        )
    }

    private var alerts: Markup {
        let lines = snapshot.alerts.map { part, trouble in
            let link: Markup =
                trouble.task.map { .html("<a href=\"task?\($0.fields.query)\">Runs</a>") }
                ?? .html("<a href=\"#\(part.rawValue)\">\(part.title)</a>")
            return Markup.html(
                """
                <li>\(Markup.state(trouble.severity.rawValue, Tone(trouble.severity)))<span>\(Markup.prose(trouble.text)) \
                \(link)</span></li>
                """
            )
        }
        return list("troubles", "Needs attention", lines, shown: 10)
    }

    private var journal: Markup {
        let now = Date()
        let lines = snapshot.journal.entries.map { entry in
            let state: Markup =
                switch entry.kind {
                case .began(let severity): .state("began", Tone(severity))
                case .ended: .state("resolved", .good)
                case .roleTaken: .state("began", .neutral)
                case .roleLeft: .state("ended", .neutral)
                case .action: .state("action", .busy)
                }
            let time = Markup.noWrap(ClockText.text(of: entry.time, seenAt: now))
            return Markup.html("<li>\(time)\(state)<span>\(Markup.prose(entry.text))</span></li>")
        }
        return list("journal", "Recent events", lines, shown: 8)
    }

    private func list(_ id: String, _ title: String, _ lines: [Markup], shown: Int) -> Markup {
        guard !lines.isEmpty else { return Self.hiddenSection(id) }
        let rest = Array(lines.dropFirst(shown).prefix(Journal.capacity))
        let more: Markup? =
            rest.isEmpty ? nil : .collapsible("\(rest.count) more", .html("<ul class=\"lines\">\(rest)</ul>"))
        return .html(
            """
            <section id="\(id)" aria-labelledby="\(id)-title"><h2 id="\(id)-title">\(title)</h2>\
            <ul class="lines">\(Array(lines.prefix(shown)))</ul>\(more)</section>
            """
        )
    }

    // MARK: Parts

    private func section(_ part: Part) -> Markup {
        let id = part.rawValue
        let reading = snapshot.readings[part]
        let time = reading.map { "read at \(ClockText.text(of: $0.time, seenAt: Date())) · " } ?? ""
        return .html(
            """
            <section id="\(id)" aria-labelledby="\(id)-title"><div class="heading"><h2 id="\(id)-title">\(part.title)</h2>\
            <small>\(time)<a href="json/\(id)" aria-label="\(part.title) as JSON">JSON</a></small></div>\
            \(reading.map(content) ?? .note("Loading."))</section>
            """
        )
    }

    private func content(of reading: Reading) -> Markup {

        let failures = reading.failures.map { store, reason in
            Markup.html(
                "<p>\(Markup.state((store.map { "\($0) " } ?? "") + "cannot be read:", .bad)) \(Markup.prose(reason))</p>"
            )
        }
        // The search filters elections by name, whereas the other panels filter their own rows.
        let selection: (shown: [Reading.Item], remark: Markup?) =
            reading.part == .elections
            ? viewer.select(reading.items, reading.part.panelNoun) { [$0.panel.name, $0.panel.headline] }
            : (reading.items, nil)
        let panels = selection.shown.map { item in
            let place = item.store.map { Markup.html("<small>\($0)</small>") }
            let heading: Markup? =
                item.panel.name == nil && place == nil ? nil : .html("<h3>\(item.panel.name ?? "") \(place)</h3>")
            return Markup.html("\(heading)\(item.panel.markup(for: viewer))")
        }
        let stall: Markup? =
            isStalled(reading.part)
            ? .html("<p>\(Markup.state("Stalled: the lock servers have no quorum", .bad))</p>") : nil
        return .html("\(stall)\(failures)\(panels)\(selection.remark)")
    }
}

/// Encodes the changes to a visitor's page as server-sent events.
///
/// See https://html.spec.whatwg.org/multipage/server-sent-events.html.
struct PageUpdates {
    let viewer: ViewOptions
    /// The sequence number of the last reading sent for each part.
    private var sentReadingNumbers: [Part: Int] = [:]
    private var sentMarkup: [Page.Fragment: Markup] = [:]

    init(for viewer: ViewOptions) {
        self.viewer = viewer
    }

    /// Returns the next event; if nothing has changed, it contains only the status and serves as a heartbeat.
    mutating func event(for snapshot: Overview.Snapshot) -> String {
        let page = Page(snapshot: snapshot, viewer: viewer)
        let numbers = snapshot.readings.mapValues(\.number)
        var pieces = [page.status]
        for piece in Page.Fragment.all {
            if case .part(let part) = piece, sentMarkup[piece] != nil, sentReadingNumbers[part] == numbers[part] {
                continue
            }
            let markup = page.markup(of: piece)
            if sentMarkup.updateValue(markup, forKey: piece) != markup { pieces.append(markup) }
        }
        sentReadingNumbers = numbers
        let data = JSONObject([
            "title": page.title,
            "pieces": pieces.map { $0.text },
        ])
        return "data: \(data.jsonText)\n\n"
    }
}
