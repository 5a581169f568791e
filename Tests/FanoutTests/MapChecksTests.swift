import Fanout
import Routing
import Testing

@Suite("Waiting for the masters' next reports") struct MapChecksTests {
    @Test("the answer to an earlier question does not count") func earlierQuestion() {
        var (checks, doneCount) = (MapChecks<String>(), 0)
        checks.add(["idle", "asked"], isAsked: { $0 == "asked" }, { doneCount += 1 })
        for node in ["idle", "asked", "other"] { checks.heard(node, isLost: false) }
        #expect(doneCount == 0 && checks.awaits("asked") && !checks.awaits("idle"))
        for _ in 0..<2 { checks.heard("asked", isLost: false) }
        #expect(doneCount == 1)
    }

    @Test("nobody waits for a node that is lost, or for none") func lost() {
        var (checks, doneCount) = (MapChecks<String>(), 0)
        checks.add([], isAsked: { _ in true }, { doneCount += 1 })
        checks.add(["node"], isAsked: { _ in true }, { doneCount += 1 })
        #expect(doneCount == 1)
        checks.heard("node", isLost: true)
        #expect(doneCount == 2)
    }
}
