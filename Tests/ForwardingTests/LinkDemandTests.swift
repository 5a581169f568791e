import Testing

@testable import Forwarding

@Suite("Demand for idle links") struct LinkDemandTests {
    @Test("a state has as many links as clients have needed")
    func demandGrowsWithUse() {
        var demand = LinkDemand()
        let other = SessionState(database: 9, protocolVersion: 3)
        #expect(demand.count(of: SessionState(), most: 8) == 0)
        demand.keepOne(SessionState())
        #expect(demand.count(of: SessionState(), most: 8) == 1)
        #expect(demand.count(of: other, most: 8) == 0)
        demand.expect(other)
        #expect(demand.count(of: other, most: 8) == 2)
        demand.wasShort(of: other)
        #expect(demand.count(of: other, most: 8) == 4)
        for _ in 0..<100 { demand.wasShort(of: other) }
        #expect(demand.count(of: other, most: 8) == 8)
        #expect(demand.first { _ in true } == other)
        demand.forget(other)
        #expect(demand.count(of: other, most: 8) == 0)
    }

    @Test("three states are remembered, names do not matter, and links of clients' own users are not kept ready")
    func fewStatesAreRemembered() {
        var demand = LinkDemand()
        for database in 1...3 { demand.expect(SessionState(database: database, name: [65])) }
        #expect((0...3).map { demand.count(of: SessionState(database: $0), most: 8) } == [0, 2, 2, 2])
        demand.expect(SessionState(identity: 4))
        #expect(demand.first { _ in true } == SessionState(database: 3))
    }
}
