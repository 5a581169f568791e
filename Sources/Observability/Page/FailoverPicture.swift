/// A diagram of a failover: three lanes over the time since the first sign, with a mark for each event or decision. Every
/// mark has its text as a title; the page also lists them in a table.
package enum FailoverPicture {
    private typealias Bar = (start: Int, end: Int, style: String, title: String)

    private static let mainSteps: [(prefix: String, label: String)] = [
        ("decided for", "new master"), ("switched to", "new master"), ("the master does not answer", "no answer"), ("an operator asks", "requested"),
        ("+odown", "down"), ("+promoted-slave", "promoted"), ("+elected-leader", "elected"), ("commands begin to fail", "failing"),
    ]
    /// As in the larger font of a phone.
    private static let letterWidth: Int = 12
    private static let lanes = ["sentinels", "master", "clients"]
    private static let width = 720
    private static let left = 110
    private static let laneHeight = 34
    private static let units = [(name: "h", milliseconds: 3_600_000), (name: "min", milliseconds: 60_000), (name: "s", milliseconds: 1000)]

    /// Returns the diagram as SVG.
    ///
    /// - Parameters:
    ///   - isUnderWay: whether the failover is not over yet, so that commands are still waiting.
    ///   - now: milliseconds since 1970, up to which the diagram reaches then.
    ///   - isDown: whether the master is still gone, so that commands have waited from the start.
    package static func svg(_ record: FailoverRecord, isUnderWay: Bool = false, now: Int = 0, isDown: Bool = false) -> String {
        let last = record.switchedAfterMilliseconds ?? (isUnderWay ? now - record.beganAtMilliseconds : 0)
        let end = min(
            max(record.entries.map(\.milliseconds).max() ?? 0, last, record.failingAfterMilliseconds == nil ? 1 : record.troubleMilliseconds, 1),
            1 << 40)
        let span = width - left - 16
        func x(_ milliseconds: Int) -> Int { left + span * min(max(0, milliseconds), end) / end }
        let height = laneHeight * lanes.count + 26
        let summary =
            record.switchedAfterMilliseconds.map { "Failover \(record.number): switched after \(time($0))" } ?? "\(record.title): the master stayed"
        var svg = "<svg viewBox=\"0 0 \(width) \(height)\" role=\"img\" aria-label=\"\(HTMLText.escaped(summary))\" class=\"picture\">"
        for (index, lane) in lanes.enumerated() {
            let y = laneHeight * index + laneHeight / 2 + 4
            svg +=
                "<text x=\"0\" y=\"\(y + 4)\" class=\"lane\">\(index == 0 && record.slots != nil ? "nodes" : lane)</text><line x1=\"\(left)\" x2=\"\(width - 16)\" y1=\"\(y)\" y2=\"\(y)\" class=\"track\"/>"
        }
        if let switched = record.switchedAfterMilliseconds {
            svg +=
                "<line x1=\"\(x(switched))\" x2=\"\(x(switched))\" y1=\"4\" y2=\"\(laneHeight * lanes.count)\" class=\"switch\"><title>switched at \(time(switched))</title></line>"
        }
        for bar in bars(of: record, isUnderWay: isUnderWay, isDown: isDown, end: end) {
            let y = laneHeight * 2 + laneHeight / 2 + 4
            svg +=
                "<line x1=\"\(x(bar.start))\" x2=\"\(x(bar.end))\" y1=\"\(y)\" y2=\"\(y)\" class=\"\(bar.style)\"><title>\(bar.title)</title></line>"
        }
        svg += labels(of: record, x: x)
        for entry in record.entries {
            let y = laneHeight * lane(of: entry) + laneHeight / 2 + 4
            svg += "<circle cx=\"\(x(entry.milliseconds))\" cy=\"\(y)\" r=\"4\" class=\"mark\"><title>"
            svg += "\(time(entry.milliseconds)), \(HTMLText.escaped(entry.source)): \(HTMLText.escaped(entry.text))</title></circle>"
        }
        let axis = laneHeight * lanes.count + 18
        let step = tickStep(end)
        for milliseconds in stride(from: 0, through: end, by: step) {
            let anchor = milliseconds == 0 ? "start" : x(milliseconds) > width - 50 ? "end" : "middle"
            svg +=
                "<text x=\"\(x(milliseconds))\" y=\"\(axis)\" class=\"tick\" text-anchor=\"\(anchor)\">\(tickLabel(milliseconds, step: step))</text>"
        }
        return svg + "</svg>"
    }

    private static func bars(of record: FailoverRecord, isUnderWay: Bool, isDown: Bool, end: Int) -> [Bar] {
        if let failing = record.failingAfterMilliseconds {
            let lastsOn: Bool = isUnderWay && isDown
            let stop: Int = record.switchedAfterMilliseconds ?? (lastsOn ? end : record.troubleMilliseconds)
            return [
                (0, failing, "held", "commands waited until \(time(failing))"), (failing, stop, "failing", "commands fail from \(time(failing))"),
            ]
        }
        if let switched = record.switchedAfterMilliseconds {
            return [(0, switched, "held", "commands waited until \(time(switched))")]
        }
        let waitBegan: Int? = isDown ? 0 : record.entries.first { lane(of: $0) == 2 }?.milliseconds
        guard isUnderWay, let waitBegan else { return [] }
        return [(waitBegan, end, "held", "commands wait since \(time(waitBegan))")]
    }

    /// Returns the labels of the main steps, without those that would cover an earlier one of ``mainSteps``.
    private static func labels(of record: FailoverRecord, x: (Int) -> Int) -> String {
        var taken: [(lane: Int, span: Range<Int>)] = []
        var svg: String = ""
        for step in mainSteps {
            guard let entry = record.entries.first(where: { $0.text.hasPrefix(step.prefix) }) else { continue }
            let lane: Int = lane(of: entry)
            let mark: Int = x(entry.milliseconds)
            let (anchor, span): (String, Range<Int>) = placement(of: step.label, at: mark)
            guard !taken.contains(where: { $0.lane == lane && $0.span.overlaps(span) }) else { continue }
            taken.append((lane, span))
            svg += "<text x=\"\(mark)\" y=\"\(laneHeight * lane + 12)\" class=\"step\" text-anchor=\"\(anchor)\">\(step.label)</text>"
        }
        return svg
    }

    /// Near an edge, a label begins or ends at its mark, so that it stays there in every font.
    private static func placement(of label: String, at mark: Int) -> (anchor: String, span: Range<Int>) {
        let length: Int = label.count * letterWidth
        if mark - length / 2 < left {
            return ("start", mark..<mark + length)
        }
        if mark + length / 2 > width {
            return ("end", mark - length..<mark)
        }
        return ("middle", mark - length / 2..<mark + length / 2)
    }

    private static func time(_ milliseconds: Int) -> String { DurationText.short(milliseconds: milliseconds) }

    private static func tickLabel(_ milliseconds: Int, step: Int) -> String {
        guard milliseconds > 0 else { return "0" }
        guard let unit = units.first(where: { step >= $0.milliseconds }) else { return time(milliseconds) }
        return "\(milliseconds / unit.milliseconds) \(unit.name)"
    }

    /// Returns the distance between the labels of the axis: 1, 2 or 5 times a power of ten of a unit, for at most five labels.
    private static func tickStep(_ end: Int) -> Int {
        var step = units.first { end * 2 >= 3 * $0.milliseconds }?.milliseconds ?? 1
        while true {
            for factor in [1, 2, 5] where end / (step * factor) <= 4 { return step * factor }
            step *= 10
        }
    }

    private static func lane(of entry: FailoverRecord.Entry) -> Int {
        if entry.source.hasPrefix("sentinel") || entry.source.hasPrefix("node") { return 0 }
        let words = entry.text.split(separator: " ")
        return ["commands", "clients", "wait", "held"].contains { words.contains(Substring($0)) } ? 2 : 1
    }
}
