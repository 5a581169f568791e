/// The charts of the status page.
struct TrafficSection {
    let facts: StatusFacts

    var html: String {
        let steps = facts.history.steps
        let cards = [
            chart("commands/s", steps.map { $0.commands }, Self.rate), chart("errors/s", steps.map { $0.errors }, Self.rate),
            chart("Redis latency", steps.map(\.latencyMicroseconds), DurationText.short(microseconds:)), clients,
        ]
        return "<section><h1 class=\"minor\">Traffic</h1><div class=\"cards\">\(cards.joined())</div></section>"
    }

    private func chart(_ name: String, _ values: [Int?], _ text: (Int) -> String) -> String {
        let latest = values.last.flatMap(\.self).map(text) ?? "–"
        let peak = values.compactMap(\.self).max().map { Markup.note("peak \(text($0))") } ?? ""
        return Self.card(name, latest, peak + Sparkline.svg(values, label: name) + timeAxis)
    }

    private var timeAxis: String {
        let span = (facts.history.steps.count - 1) * TrafficHistory.stepMilliseconds
        guard span > 0 else { return "" }
        return "<p class=\"axis\"><span>\(DurationText.text(span)) ago</span><span>\(ClockText.text(facts.now))</span></p>"
    }

    private var clients: String {
        let pools = facts.counters.allPools
        let connections = facts.counters.connections
        var lines = [
            "\(CountText.text(connections[.resp])) Redis, \(CountText.text(connections[.http])) HTTP",
            "\(CountText.text(pools.links, "connection")) to Redis",
        ]
        if pools.clientsWaiting > 0 { lines.append(Markup.alarm("\(CountText.text(pools.clientsWaiting)) waiting for a master")) }
        return Self.card("clients", CountText.text(connections.total), lines.map { "<p>\($0)</p>" }.joined())
    }

    private static func card(_ name: String, _ value: String, _ content: String) -> String {
        "<div class=\"card figure\"><h2>\(name)</h2><p class=\"number\">\(value)</p>\(content)</div>"
    }

    /// A few errors in a step must not be rounded to none.
    private static func rate(_ count: Int) -> String {
        let tenths = count * 10 / (TrafficHistory.stepMilliseconds / 1000)
        return tenths < 100 && tenths % 10 != 0 ? "\(tenths / 10).\(tenths % 10)" : CountText.text(tenths / 10)
    }
}
