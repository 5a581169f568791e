/// One failover on the status page: when it began, its diagram, what clients noticed, and its events.
struct FailoverPanel {
    private static let legend =
        "<p class=\"legend\"><span class=\"mark\">●</span> event <span class=\"held\">▬</span> commands wait "
        + "<span class=\"failing\">▬</span> commands fail <span class=\"switch\">┆</span> new master</p>"

    let record: FailoverRecord
    let pool: String
    let isUnderWay: Bool
    let isDown: Bool
    let now: Int

    private var id: String { "failover-\(pool)-\(record.number)-\(record.beganAtMilliseconds)" }

    func html(isOpen: Bool) -> String {
        guard !record.isHiccup || isUnderWay && isDown else {
            let title = "\(record.title): \(record.oldMaster ?? "none") stayed, after \(DurationText.short(milliseconds: record.troubleMilliseconds))"
            return Markup.panel(id: id + "-hiccup", title, notes: [ClockText.text(record.beganAtMilliseconds, now: now)], eventTable)
        }
        let fate = record.newMaster.map { "→ \($0)" } ?? FailoverRecord.fate(isUnderWay: isUnderWay, isDown: isDown)
        let duration = record.switchedAfterMilliseconds.map { " in \(DurationText.short(milliseconds: $0))" } ?? ""
        let picture = "<div class=\"scroll\">\(FailoverPicture.svg(record, isUnderWay: isUnderWay, now: now, isDown: isDown))</div>"
        return Markup.panel(
            id: id, "\(record.title): \(record.oldMaster ?? "none") \(fate)\(duration)",
            notes: [ClockText.text(record.beganAtMilliseconds, now: now)],
            isOpen: isOpen, picture + Self.legend + counts + events)
    }

    /// These are known only once the failover is over.
    private var counts: String {
        guard !isUnderWay else { return "" }
        var parts = [
            "\(CountText.text(record.clientsHeld, "client")) waited", "\(CountText.text(record.requestsRunAgain, "command")) retried",
            "\(CountText.text(record.requestsRefused)) refused", "\(CountText.text(record.outcomesUnknown)) with unknown outcome",
            "\(CountText.text(record.linksCut, "connection")) to Redis closed",
        ]
        if record.lostBytes > 0 { parts.append(Markup.alarm("\(DurationText.bytes(record.lostBytes)) of acknowledged writes lost")) }
        if let lead = record.lead { parts.append(HTMLText.escaped(lead.summary)) }
        return "<p class=\"counts\">\(parts.joined(separator: " · "))</p>"
    }

    private var events: String {
        "<details id=\"\(HTMLText.escaped(id))-events\"><summary>\(CountText.text(record.entries.count, "event"))</summary>\(eventTable)</details>"
    }

    private var eventTable: String {
        let rows = record.entries.map { [DurationText.short(milliseconds: $0.milliseconds), HTMLText.escaped($0.source), HTMLText.escaped($0.text)] }
        return Markup.table(["after", "source", "event"], rows)
    }
}
