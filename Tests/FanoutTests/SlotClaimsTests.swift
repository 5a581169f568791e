import Routing
import TestSupport
import Testing

@testable import Fanout

@Suite("Claims to slots") struct SlotClaimsTests {
    /// Returns what a node says about itself.
    private func claim(_ id: String, _ epoch: Int, _ slots: String, role: String = "master") throws -> ClusterReport.Node {
        try #require(ClusterReport("\(id) 1.1.1.1:1@2 myself,\(role) - 0 0 \(epoch) connected \(slots)")?.myself)
    }

    @Test("the first claim to a slot is believed, and changes the owners once") func first() throws {
        var claims = SlotClaims()
        #expect(try claims.heard(claim("a", 1, "0-9")) == [])
        #expect(try claims.heard(claim("a", 1, "0-9")) == nil)
        #expect(claims[0] == "a" && claims[9] == "a" && claims[10] == nil && !claims.isComplete)
        #expect(try claims.heard(claim("b", 2, "10-16383")) == [])
        #expect(claims.isComplete && claims.owners.map(\.id) == ["a", "b"] && claims.owners.map(\.slotCount) == [10, 16374])
    }

    /// Returns the report of `viewer`, for whom `owner` has slot 0.
    private func view(of viewer: String, owner: String) throws -> ClusterReport {
        let slots = [owner: "0", "b": "1", "c": "2"]
        let lines = ["old", "new", "b", "c"].map { "\($0) 1.1.1.1:1@2 \($0 == viewer ? "myself," : "")master - 0 0 0 connected \(slots[$0] ?? "")" }
        return try #require(ClusterReport(lines.joined(separator: "\n")))
    }

    @Test("without a higher epoch, a claim wins only if the nodes agree", arguments: [0, 5]) func agreement(oldEpoch: Int) throws {
        var claims = SlotClaims()
        let new = try claim("new", 0, "0")
        for node in try [claim("old", oldEpoch, "0"), claim("b", 0, "1"), claim("c", 0, "2"), new] { _ = claims.heard(node) }
        let minority = try ["new", "b"].map { try view(of: $0, owner: "new") }
        let divided = try minority + [view(of: "c", owner: "old")]
        let all = try minority + [view(of: "c", owner: "new")]
        _ = claims.heardAgreement(on: new, in: divided)
        if oldEpoch > 0 { _ = claims.heardAgreement(on: new, in: minority) }
        #expect(claims[0] == "old")
        let losers = claims.heardAgreement(on: new, in: all)
        #expect(losers == ["old"] && claims[0] == "new")
    }

    @Test("a higher epoch takes a slot, and tells who lost it") func succession() throws {
        var claims = SlotClaims()
        _ = try claims.heard(claim("a", 1, "0-9"))
        #expect(try claims.heard(claim("b", 2, "5-9")) == ["a"])
        #expect(claims[4] == "a" && claims[5] == "b")
    }

    @Test("a master that was cut off does not get its slots back by claiming them") func oldClaim() throws {
        var claims = SlotClaims()
        _ = try claims.heard(claim("a", 1, "0-9"))
        _ = try claims.heard(claim("b", 2, "0-9"))
        #expect(try claims.heard(claim("a", 1, "0-9")) == nil)
        #expect(claims[0] == "b")
    }

    @Test("replicas and masters without slots claim nothing") func nothing() throws {
        var claims = SlotClaims()
        #expect(try claims.heard(claim("a", 9, "0-9", role: "slave")) == nil)
        #expect(try claims.heard(claim("a", 9, "")) == nil)
        #expect(claims.owners.isEmpty)
    }

    @Test("the highest epoch owns each slot, in whatever order and however often the claims are heard") func anyOrder() throws {
        var random = SeededGenerator(seed: 7)
        for _ in 0..<50 {
            // Like a real cluster: no two nodes have the same epoch.
            var all: [ClusterReport.Node] = []
            for epoch in 1...8 {
                let first = random.number(0...60)
                all.append(try claim("n\(random.number(1...4))-\(epoch)", epoch, "\(first)-\(random.number(first...63))"))
            }
            let expected = (0..<64).map { slot in all.last { $0.slots.contains { $0.contains(slot) } }?.id }
            var claims = SlotClaims()
            for node in all.shuffled(using: &random) + (0..<8).map({ _ in random.choice(all) }) { _ = claims.heard(node) }
            #expect((0..<64).map { claims[$0] } == expected)
        }
    }

    @Test("what a replaced node had claimed is free for others, whatever their epoch") func replacedNode() throws {
        var claims = SlotClaims()
        let (former, neighbour, new) = (try claim("a", 5, "0-9"), try claim("b", 2, "10-16383"), try claim("c", 1, "0-9"))
        for node in [former, neighbour, new] { _ = claims.heard(node) }
        #expect(claims[0] == "a")
        claims.forget("a")
        #expect(claims[0] == nil && claims[10] == "b" && claims.owners.map(\.id) == ["b"])
        #expect(claims.heard(new) == [] && claims[0] == "c")
    }
}
