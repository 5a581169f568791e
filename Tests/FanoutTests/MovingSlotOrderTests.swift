import Fanout
import Forwarding
import RESP
import Routing
import Testing

@Suite("The order of requests for a moving slot") struct MovingSlotOrderTests {
    private let links = RecordedLinks()
    private static let tryAgain = Array("-TRYAGAIN Multiple keys request during rehashing of slot\r\n".utf8)

    /// The tag `a` has the slot 15495, and `b` has 3300.
    private func map(moving: [Int]) -> ClusterMap {
        var state = ClusterMap.MasterState()
        state.migrating = moving
        return ClusterMap(owners: Array(repeating: 0, count: HashSlot.count), states: [0: state])
    }

    private func submit(_ commands: [String], to session: ClusterSession) {
        for command in commands { session.submit(Self.bytes(command), now: 1) }
        session.flush()
    }

    private static func bytes(_ command: String) -> [UInt8] { CommandWriter.encode(command.split(separator: " ").map { Array($0.utf8) }) }
    private var sentCount: Int { links.sent[0, default: ""].count { $0 == "*" } }

    @Test(
        "only a script or a command with several keys of a moving slot ends the pipelining, and only until its reply",
        arguments: [
            ("DEL {a}1 {a}2", true), ("EVAL x 1 {a}1", true), ("DEL {a}1 {a}2 {b}1", true), ("DEL {a}1", false), ("INCR {a}1", false),
            ("DEL {b}1 {b}2", false),
        ])
    func pipelining(first: String, holdsNext: Bool) {
        let session = ClusterSession(links, links, map(moving: [15495]))
        submit([first], to: session)
        let firstCount = sentCount
        submit(["INCR {a}1", "INCR {b}1"], to: session)
        #expect(sentCount == firstCount + (holdsNext ? 1 : 2))
        Array(":1\r\n".utf8).withUnsafeBytes { session.received($0, ends: [4], from: 0) }
        session.pump(now: 2)
        #expect(sentCount == firstCount + 2)
    }

    @Test("what is in flight when the move is noticed is not overtaken from then on") func noticedInFlight() {
        let session = ClusterSession(links, links, map(moving: []))
        submit(["DEL {a}1 {a}2", "DEL {a}1 {a}2"], to: session)
        session.mapChanged(map(moving: [15495]), now: 1)
        submit(["INCR {a}1"], to: session)
        #expect(sentCount == 2)
    }

    @Test("a pipeline for a slot that stays open fails after one hold, except for its commands that can run") func openSlot() {
        let session = ClusterSession(links, links, map(moving: [15495]))
        let refused = "MSET {a}1 1 {a}2 2"
        submit(Array(repeating: refused, count: 5) + ["INCR {a}1"], to: session)
        for now in stride(from: 2, to: 1300, by: 5) {
            if let sent = links.sent.removeValue(forKey: 0) {
                if sent.contains("MSET") {
                    session.refused(Self.bytes(refused), by: Self.tryAgain.span, from: 0, now: now)
                } else {
                    Array(":1\r\n".utf8).withUnsafeBytes { session.received($0, ends: [4], from: 0) }
                }
            }
            session.pump(now: now)
        }
        #expect(links.answers.split(separator: "\r\n").map { $0.prefix(9) } == Array(repeating: "-NOMASTER", count: 5) + [":1"])
    }
}
