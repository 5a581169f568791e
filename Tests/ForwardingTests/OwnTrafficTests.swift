import Forwarding
import Testing

@Suite("The proxy's own commands in MONITOR") struct OwnTrafficTests {
    /// Checks what is hidden from one monitor.
    private final class Monitor {
        var traffic: OwnTraffic
        var view: OwnTraffic.View

        init(_ traffic: OwnTraffic = OwnTraffic()) { (self.traffic, view) = (traffic, traffic.view()) }

        func hides(_ address: String, _ command: String, _ now: Int) -> Bool {
            traffic.isShown(by: bytes("+1339518083.107412 [0 \(address)] \(command)\r\n").span, now: now, in: &view)
        }
    }

    @Test(
        "the sender is read from a line",
        arguments: [
            ("+1.2 [0 127.0.0.1:60866] \"get\" \"k\"\r\n", "127.0.0.1:60866"), ("+1.2 [15 [::1]:5] \"set\" \"k\" \"] \"\r\n", "[::1]:5"),
            ("+1.2 [0 lua] \"get\"\r\n", "lua"),
            ("+1.2 [0 unix:/a b] \"get\"\r\n", "unix:/a b"), ("+OK\r\n", ""), ("", ""), ("+1 [", ""), ("+1 [0", ""), ("+1 [0 ", ""), ("+1 [0 a]", ""),
            ("+1 [x a] \"get\"", ""),
        ])
    func sender(line: String, expected: String) {
        let sender = MonitorLine.sender(of: bytes(line).span)
        #expect(text(sender) == expected)
    }

    @Test("all commands of the watch are hidden, but on a link only those that prepare it")
    func own() {
        let monitor = Monitor()
        monitor.traffic.hide(from: bytes("10.0.0.1:1"))
        monitor.traffic.hideSetup(from: bytes("10.0.0.1:2"), count: 2, now: 1000)
        monitor.traffic.hideSetup(from: bytes("10.0.0.1:3"), count: 2, now: 1000)
        for _ in 0..<5 { #expect(monitor.hides("10.0.0.1:1", "\"ROLE\"", 9999)) }
        #expect(monitor.hides("10.0.0.1:2", "\"CLIENT\" \"ID\"", 1001))
        #expect(monitor.hides("10.0.0.1:2", "\"PING\"", 1001))
        // From here on a client uses the link.
        #expect(!monitor.hides("10.0.0.1:2", "\"PING\"", 1001))
        #expect(!monitor.hides("10.0.0.1:3", "\"PING\"", 99_000))
        #expect(!monitor.hides("10.0.0.2:1", "\"PING\"", 1001))
        // The port now belongs to another link.
        monitor.traffic.hideSetup(from: bytes("10.0.0.1:1"), count: 1, now: 2000)
        #expect(monitor.hides("10.0.0.1:1", "\"ROLE\"", 2001))
        #expect(!monitor.hides("10.0.0.1:1", "\"ROLE\"", 2001))
    }

    @Test("the proxy's logins are hidden on every link, and are not counted, because Redis 6 does not show them")
    func logins() {
        let monitor = Monitor()
        monitor.traffic.hideSetup(from: bytes("10.0.0.1:2"), count: 1, now: 1000)
        for _ in 0..<2 { #expect(monitor.hides("10.0.0.1:2", "\"AUTH\" \"(redacted)\" \"(redacted)\"", 1001)) }
        #expect(monitor.hides("10.0.0.1:2", "\"ROLE\"", 1001))
        #expect(!monitor.hides("10.0.0.1:2", "\"ROLE\"", 1001))
        #expect(!monitor.hides("10.0.0.1:3", "\"AUTH\" \"(redacted)\"", 1001))
        #expect(!monitor.hides("10.0.0.1:2", "\"AUTH\" \"(redacted)\"", 9001))
    }

    @Test("on a link that is prepared for one client after another, only the preparation is hidden, however late the monitor reads it")
    func preparations() {
        let monitor = Monitor()
        monitor.traffic.hideSetup(from: bytes("10.0.0.1:2"), count: 1, now: 1000)
        let shown = ["ROLE", "SelecT 9", "MULTI", "GET k", "EXEC", "SelecT 0", "ClienT SETNAME x", "MULTI", "select 3", "SELECT 4"].filter { line in
            !monitor.hides("10.0.0.1:2", line.split(separator: " ").map { "\"\($0)\"" }.joined(separator: " "), 1002)
        }
        #expect(shown == ["MULTI", "GET k", "EXEC", "MULTI", "select 3", "SELECT 4"])
    }

    @Test("clients' commands are shown, even if the monitor gets the commands of a preparation before the proxy knows about it")
    func late() {
        let monitor = Monitor()
        monitor.traffic.hideSetup(from: bytes("10.0.0.1:2"), count: 3, now: 1000)
        for command in ["\"WATCH\" \"k\"", "\"SET\" \"k\" \"v\"", "\"client\" \"id\"", "\"SELECTED\"", "\"INFO\""] {
            #expect(!monitor.hides("10.0.0.1:2", command, 1001), "\(command)")
        }
        #expect(monitor.hides("10.0.0.1:2", "\"PING\"", 1001))
    }

    @Test("a port once used by the proxy may belong to another program now, whose commands are shown")
    func ports() {
        let monitor = Monitor()
        monitor.traffic.hide(from: bytes("10.0.0.1:1"))
        monitor.traffic.hideProbe(from: bytes("10.0.0.1:2"), now: 1000)
        #expect(!monitor.hides("10.0.0.1:1", "\"SET\" \"k\" \"v\"", 1001))
        #expect(!monitor.hides("10.0.0.1:2", "\"SET\" \"k\" \"v\"", 1001))
        #expect(monitor.hides("10.0.0.1:2", "\"PING\"", 1001))
        #expect(!monitor.hides("10.0.0.1:2", "\"PING\"", 99_000))
        // However many links are opened, the watch's own queries stay hidden.
        for port in 0..<1000 { monitor.traffic.hideSetup(from: bytes("10.0.0.2:\(port)"), count: 1, now: 1001) }
        #expect(monitor.hides("10.0.0.1:1", "\"ROLE\"", 99_000))
    }

    @Test("the same is hidden from each monitor")
    func several() {
        let (first, second) = (Monitor(), Monitor())
        first.traffic.hideSetup(from: bytes("10.0.0.1:2"), count: 1, now: 1000)
        second.traffic = first.traffic
        #expect(first.hides("10.0.0.1:2", "\"PING\"", 1001))
        #expect(second.hides("10.0.0.1:2", "\"PING\"", 1001))
        #expect(!first.hides("10.0.0.1:2", "\"PING\"", 1001))
        #expect(!second.hides("10.0.0.1:2", "\"PING\"", 1001))
    }

    @Test("a link whose preparation began before the monitor is either hidden completely or shown completely, because it may already serve a client")
    func before() {
        var traffic = OwnTraffic()
        traffic.hideSetup(from: bytes("10.0.0.1:2"), count: 3, now: 1000)
        traffic.hide(from: bytes("10.0.0.1:1"))
        let monitor = Monitor(traffic)
        #expect(!monitor.hides("10.0.0.1:2", "\"PING\"", 1001))
        #expect(monitor.hides("10.0.0.1:1", "\"ROLE\"", 1001))
        let early = Monitor(traffic)
        for command in ["\"CLIENT\" \"ID\"", "\"SELECT\" \"9\"", "\"PING\""] { #expect(early.hides("10.0.0.1:2", command, 1001), "\(command)") }
        #expect(!early.hides("10.0.0.1:2", "\"PING\"", 1001))
    }

    @Test("the amount remembered is limited")
    func bound() {
        let monitor = Monitor()
        for port in 0..<1000 { monitor.traffic.hide(from: bytes("10.0.0.1:\(port)")) }
        #expect(!monitor.hides("10.0.0.1:1", "\"ROLE\"", 1))
        #expect(monitor.hides("10.0.0.1:999", "\"ROLE\"", 1))
    }
}
