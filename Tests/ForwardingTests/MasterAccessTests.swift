import Forwarding
import Testing

@Suite("Access to a master") struct MasterAccessTests {
    private typealias Access = MasterAccess<String>

    @Test("a hold lasts exactly as long as its fact") func holds() {
        var facts = Access.Facts()
        facts.verdict = Access.Verdict(master: "a", doubts: [.handover])
        facts.isPaused = true
        facts.isReloading = true
        facts.move = .pending
        let held = Access().next(given: facts, admission: .pending)
        #expect(held.holds == [.handover, .pause, .reload, .move, .restart])
        facts = Access.Facts()
        facts.verdict.master = "a"
        let open = held.next(given: facts, admission: .unneeded)
        #expect(open.holds == [] && open.place == "a" && open.term == held.term)
    }

    @Test("a clearance covers neither the next master, nor the same one after a break", arguments: [["b"], [nil, "a"]] as [[String?]])
    func clearance(masters: [String?]) {
        var facts = Access.Facts()
        facts.verdict.master = "a"
        facts.move = .granted(term: 1)
        var access = Access().next(given: facts, admission: .granted(term: 1))
        #expect(access.holds == [])
        for master in masters {
            facts.verdict.master = master
            access = access.next(given: facts, admission: .granted(term: 1))
        }
        #expect(access.holds == [.move, .restart])
    }
}
