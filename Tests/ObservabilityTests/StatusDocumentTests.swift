import Bytes
import Foundation
import Observability
import Testing

@Suite("Status page") struct StatusDocumentTests {
    private func facts() -> StatusFacts {
        var facts = StatusFacts()
        facts.version = "1.2.3"
        facts.stateText = "Serving"
        var master = StatusFacts.Master()
        master.name = "my<b>master"
        master.address = "10.0.0.1:6379"
        master.epoch = 7
        master.held = "3 min 2 s"
        master.sentinels = [
            StatusFacts.Sentinel(
                address: "s1:26379", isAnswering: true, isSubscribed: true, claim: "10.0.0.1:6379", epoch: 7, agrees: true),
            StatusFacts.Sentinel(
                address: "s2:26379", isAnswering: true, isSubscribed: true, claim: "<script>alert(1)</script>:6379", epoch: 6, agrees: false),
            StatusFacts.Sentinel(address: "s3:26379", isAnswering: false, isSubscribed: false, claim: nil, epoch: nil, agrees: false),
        ]
        master.replicas = [Replica(Endpoint(host: "10.0.0.2", port: 6379), isOnline: true, lagBytes: 42)]
        var timeline = FailoverTimeline()
        _ = timeline.sign("+sdown \"x\" & y", from: "sentinel s1", master: "10.0.0.3:6379", now: 1000, wallMilliseconds: 5)
        timeline.note("commands wait", from: "mastergate", now: 1100)
        timeline.switched(to: "10.0.0.1:6379", now: 2500)
        if let record = timeline.ended(with: PoolCounters()) { master.failovers = [record] }
        facts.masters = [master]
        facts.problems = [Problem(text: "warning <i>bad</i>", atMilliseconds: 1000, count: 3)]
        facts.now = 61_000
        facts.configuration = "client:\n  password: \"***\"\n"
        return facts
    }

    @Test("the page shows the master, the claim of each sentinel and the state of each replica, and not by colour alone")
    func content() {
        let page = StatusDocument.html(facts(), nonce: "n0nce")
        for part in [
            "10.0.0.1:6379</h1>", "Master for 3 min 2 s, config epoch 7.", "✓ agrees", "✗ names another master", "✗ does not answer",
            "✓ online",
            "42 B",
            "Failover 1: 10.0.0.3:6379 → 10.0.0.1:6379 in 1.5 s", "00:00:00 UTC, 1 min 0 s ago", "Mastergate 1.2.3",
        ] { #expect(page.contains(part), "\(part)") }
    }

    @Test("one table has all members, grouped by machine, and the quorum")
    func members() throws {
        var facts = facts()
        facts.masters[0].machines = ["10.0.0.1:6379": "first", "s2:26379": "first", "10.0.0.2:6379": "second", "s1:26379": "second"]
        facts.masters[0].votesNeeded = 3
        facts.masters[0].nodes = [NodeFacts(pool: "", address: "10.0.0.1:6379", master: nil)]
        facts.masters[0].nodes[0].commandsPerSecond = 7
        let page = StatusDocument.body(facts)
        let table = try #require(page.components(separatedBy: "<h2>Members</h2>").last?.components(separatedBy: "</table>").first)
        let parts = [">first<", ">10.0.0.1:6379<", "7 commands/s", ">s2:26379<", ">second<", "42 B", ">s1:26379<", ">unknown<", ">s3:26379<"]
        let places = try parts.map { try #require(table.range(of: $0), "\($0)").lowerBound }
        #expect(places == places.sorted())
        #expect(page.contains("✗ Quorum: a failover needs 3 of 3 sentinels, and 2 answer."))
    }

    @Test("only an interruption in which somebody may have waited for long has a chart", arguments: [(300, false), (2500, true)])
    func hiccup(milliseconds: Int, hasChart: Bool) throws {
        var timeline = FailoverTimeline()
        _ = timeline.sign("the master does not answer", from: "mastergate", master: "10.0.0.1:6379", now: 1000, wallMilliseconds: 5)
        timeline.troubleLasts(now: 1000 + milliseconds)
        let record = timeline.ended(with: PoolCounters())
        var facts = facts()
        facts.masters[0].failovers = [try #require(record)]
        let page = StatusDocument.body(facts)
        #expect(page.contains("class=\"picture\"") == hasChart)
        #expect(page.contains("Interruption 1: 10.0.0.1:6379 stayed"))
    }

    @Test("a low rate is not rounded to none", arguments: [(0, "0"), (1, "0.2"), (12, "2.4"), (62, "12")])
    func rates(errors: Int, shown: String) {
        var (facts, counters) = (facts(), LoopCounters())
        counters.pools = [PoolCounters()]
        facts.history.add(counters)
        counters.pools[0].refusedNoMaster = errors
        facts.history.add(counters)
        #expect(StatusDocument.body(facts).contains("errors/s</h2><p class=\"number\">\(shown)</p>"))
    }

    @Test("faults can be switched only where there are some")
    func faults() {
        var facts = facts()
        #expect(!StatusDocument.html(facts, nonce: "n").contains("faults?state="))
        facts.hasFaults = true
        #expect(StatusDocument.html(facts, nonce: "n").contains("data-command=\"faults?state=off\""))
    }

    @Test("equal warnings are listed once, with their number and the time of the last one")
    func warnings() {
        #expect(StatusDocument.html(facts(), nonce: "n").contains("1 min 0 s ago, 3 times</span> warning"))
    }

    @Test("commands that are still waiting are drawn while a failover is in progress")
    func waiting() throws {
        var timeline = FailoverTimeline()
        _ = timeline.sign("+sdown", from: "sentinel s1", master: "10.0.0.3:6379", now: 1000, wallMilliseconds: 5)
        timeline.note("commands wait", from: "mastergate", now: 1100)
        timeline.note("asked all sentinels", from: "mastergate", now: 1500)
        let record = try #require(timeline.current)
        #expect(FailoverPicture.svg(record, isUnderWay: true).contains("commands wait since 100 ms"))
        #expect(!FailoverPicture.svg(record).contains("class=\"held\""))
    }

    @Test("a failover shows its main steps, when waiting turned into failing, and the waiting clients")
    func failing() throws {
        var (timeline, counters, facts) = (FailoverTimeline(), PoolCounters(), facts())
        _ = timeline.sign("the master does not answer", from: "mastergate", master: "10.0.0.1:6379", now: 1000, wallMilliseconds: 5)
        counters.clientsHeld = 4
        _ = timeline.sampled(counters, now: 1200)
        counters.refusedNoMaster = 1306
        _ = timeline.sampled(counters, now: 1700)
        timeline.switched(to: "10.0.0.2:6379", now: 3000)
        let record = timeline.ended(with: counters)
        facts.masters[0].failovers = [try #require(record)]
        let page = StatusDocument.body(facts)
        for text in ["4 clients waited", "commands waited until 700 ms", "commands fail from 700 ms", ">no answer</text>"] {
            #expect(page.contains(text))
        }
    }

    @Test("members keep their rows in whatever order they are reported")
    func order() {
        var reversed = facts()
        reversed.masters[0].replicas.reverse()
        reversed.masters[0].sentinels.reverse()
        #expect(reversed.masters[0].sentinels.count > 1 && StatusDocument.body(reversed) == StatusDocument.body(facts()))
    }

    @Test("the most frequent of the sampled commands are kept, up to a limit")
    func samples() {
        var samples = CommandSamples()
        for index in 0..<1000 { samples.note("CMD\(index % 100)") }
        #expect(samples.counts.count == 64)
        var sum = samples
        sum.add(samples)
        #expect(sum.counts.first?.count == 20)
    }

    @Test("untrusted names are escaped")
    func escaping() {
        let page = StatusDocument.html(facts(), nonce: "n0nce")
        #expect(page.contains("my&lt;b&gt;master"))
        #expect(page.contains("&lt;script&gt;alert(1)&lt;/script&gt;:6379"))
        #expect(page.contains("&lt;i&gt;bad&lt;/i&gt;"))
        #expect(page.contains("+sdown &quot;x&quot; &amp; y"))
        #expect(!page.contains("<script>"))
    }

    @Test("style and script are admitted by the nonce, and nothing is loaded from elsewhere")
    func policy() {
        let page = StatusDocument.html(facts(), nonce: "n0nce")
        #expect(page.components(separatedBy: "nonce=\"n0nce\"").count == 3)
        #expect(!page.contains(" style="))
        #expect(!page.contains("http://") && !page.contains("https://"))
    }

    @Test("the diagram has a mark for each event in its lane, and a line at the switch")
    func picture() throws {
        let svg = FailoverPicture.svg(try #require(facts().masters.first?.failovers.first))
        #expect(svg.components(separatedBy: "<circle").count == 3)
        #expect(svg.contains("class=\"switch\""))
        #expect(svg.contains("cy=\"21\" r=\"4\" class=\"mark\"><title>0 ms, sentinel s1"))
        #expect(svg.contains("cy=\"89\" r=\"4\" class=\"mark\"><title>100 ms, mastergate: commands wait"))
    }

    @Test("the labels at the edges of the diagram stand at their marks")
    func labelsAtEdges() throws {
        var timeline = FailoverTimeline()
        _ = timeline.sign("the master does not answer", from: "mastergate", master: "10.0.0.3:6379", now: 1000, wallMilliseconds: 5)
        timeline.note("+promoted-slave", from: "sentinel s1", now: 6000)
        let elements = FailoverPicture.svg(try #require(timeline.current)).split(separator: "<")
        let marks = elements.filter { $0.hasPrefix("circle") }.map { $0.split(separator: "\"")[1] }
        let labels = elements.filter { $0.contains("class=\"step\"") }.map { $0.split(separator: "\"") }
        #expect(labels.map { $0[1] } == marks)
        #expect(labels.map { $0.suffix(2).joined() } == ["start>no answer", "end>promoted"])
    }

    @Test("the history covers a quarter of an hour, and a step holds what was counted during it")
    func history() {
        var history = TrafficHistory()
        var counters = LoopCounters()
        counters.pools = [PoolCounters(), PoolCounters()]
        for index in 0...200 {
            counters.commands += index
            counters.pools[index % 2].latencies.record(100)
            history.add(counters)
        }
        #expect(history.steps.count == TrafficHistory.stepsMax)
        #expect(history.steps.last?.commands == 200)
        #expect(history.steps.last?.errors == 0)
        #expect(history.steps.last?.latencyMicroseconds == 100)
        #expect(history.steps.first?.commands == 21)
    }

    @Test("a sparkline has gaps where nothing was measured, and can be empty")
    func sparkline() {
        #expect(!Sparkline.svg([], label: "x").contains("polyline"))
        #expect(Sparkline.svg([1, 2, nil, 3, 4], label: "x").components(separatedBy: "<polyline").count == 3)
        #expect(Sparkline.svg([Int.max, 0], label: "<").contains("aria-label=\"&lt;\""))
    }

    @Test("numbers have units that keep them short")
    func units() {
        #expect([0, 999, 1128, 2000, 91_524].map(DurationText.short(milliseconds:)) == ["0 ms", "999 ms", "1.1 s", "2 s", "1 min 31 s"])
        #expect([42, 2048, 27_794, 10_062 << 10, .max].map(DurationText.bytes) == ["42 B", "2 KB", "27 KB", "9.8 MB", "8388607 TB"])
        #expect([9999, 123_456, 1_234_567].map { ReportTable.Cell.count($0).text(now: 0) } == ["9999", "123,456", "1,234,567"])
    }

    @Test("a chart says which time it covers")
    func timeAxis() {
        var facts = facts()
        for _ in 0..<20 { facts.history.add(LoopCounters()) }
        #expect(StatusDocument.body(facts).contains("<span>1 min 30 s ago</span><span>00:01:01 UTC</span>"))
    }

    @Test("a closed panel tells how much it holds")
    func panelCounts() {
        var traffic = TrafficFindings()
        traffic.noteError("OOM", times: 12_000)
        traffic.note(Incident(.slow, ShownCommand("KEYS"), client: ClientName(), atMilliseconds: 1, microseconds: 50_000))
        var facts = facts()
        facts.report = OperatorReport(traffic, nodes: [], logs: [], pools: [], since: 0, awaitsReplicas: false, hidesKeys: false)
        #expect(StatusDocument.body(facts).contains("1 slow command · 12,000 errors</span></summary>"))
    }

    @Test("a cache has its row before its first read, without a hit rate")
    func unusedCache() {
        var counters = PoolCounters()
        counters.cacheCount = 1
        let pools = [(name: "cached", counters: counters), (name: "plain", counters: PoolCounters())]
        let report = OperatorReport(TrafficFindings(), nodes: [], logs: [], pools: pools, since: 0, awaitsReplicas: false, hidesKeys: false)
        #expect(report.tables.first { $0.id == "cache" }?.rows == [[.text("cached"), .count(nil), .count(0), .count(0), .bytes(0)]])
    }

    @Test(
        "findings come first, and the most severe sets the headline",
        arguments: [
            (Finding.Severity.critical, "finding bad", "Commands have failed or waited for 1 min 5 s"),
            (.warning, "finding warn", "Serving, with 1 warning"),
            (.notice, "finding", "Serving"),
        ])
    func findings(severity: Finding.Severity, style: String, headline: String) {
        var facts = facts()
        facts.findings = [
            Finding(id: "a", severity: .unchecked, problem: "unknown", fix: ["allow it"]),
            Finding(id: "b", severity: severity, problem: "<full>", fix: ["<free>"]),
        ]
        facts.criticalSince = facts.now - 65_000
        let top = StatusDocument.body(facts).components(separatedBy: "<h1>")[0]
        for part in ["<div class=\"\(style)\">", "\(headline)</p>", "&lt;full&gt;", "&lt;free&gt;", "1 not checked"] {
            #expect(top.contains(part), "\(part)")
        }
    }

    @Test("a fix is shown once, as steps with its command as code, and its consequences are folded under it")
    func sharedFix() {
        var facts = facts()
        let fix: Fix = ["Look.", .run("start <it>")]
        facts.findings = [("down", "a"), ("down", "b"), ("lost", "c")].map { Finding(id: $0, severity: .warning, problem: "\($1) is down", fix: fix) }
        for index in 1...2 { facts.findings[index].cause = "down" }
        let html = StatusDocument.body(facts)
        let steps = "<ol><li>Look.</li><li>Run:<code class=\"command\">start &lt;it&gt;</code></li></ol>"
        #expect(html.contains("<p>a is down</p><p>b is down</p><p><strong>Fix:</strong></p>\(steps)<details"))
        #expect(html.contains("<summary>1 consequence</summary><ul><li><span class=\"note\">lost</span> c is down</li></ul>"))
        #expect(html.contains("Serving, with 1 warning<"))
    }
}
