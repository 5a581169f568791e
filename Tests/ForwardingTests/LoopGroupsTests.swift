import Forwarding
import Testing

@Suite("Groups of loops") struct LoopGroupsTests {
    /// Returns the size after some looks at the same loads.
    private func size(_ groups: inout LoopGroups, _ loads: [Int], looks: Int = 1, fill: Int = 50, hasSpareCore: Bool = true) -> Int {
        groups.loads = loads
        for _ in 0..<looks { groups.look(fill: fill, hasSpareCore: hasSpareCore) }
        return groups.size
    }

    @Test(
        "as many loops form a group as one of them can carry",
        arguments: [
            ([2, 2, 2, 2], 1), ([10, 10, 10, 10], 4), ([20, 20, 20, 20], 2), ([30, 30, 30, 30], 1), ([5, 5, 5, 80], 1), ([10, 10, 10], 4),
        ])
    func grouping(loads: [Int], expected: Int) {
        var groups = LoopGroups(loopCount: loads.count)
        #expect(size(&groups, loads) == expected)
    }

    @Test("the first loop of a group is its host") func hosts() {
        #expect((0..<5).map { LoopGroups.host(of: $0, size: 2) } == [0, 0, 2, 2, 4])
    }

    @Test("without a spare core a loop is filled further, until it is what limits its clients") func fullMachine() {
        var groups = LoopGroups(loopCount: 2)
        #expect(size(&groups, [50, 50]) == 1)
        #expect(size(&groups, [50, 50], hasSpareCore: false) == 2)
        #expect(size(&groups, [85, 0], looks: 100, hasSpareCore: false) == 2)
        #expect(size(&groups, [99, 0], looks: 2, hasSpareCore: false) == 1)
    }

    @Test("groups outlast one peak, but not two in a row") func peaks() {
        var groups = LoopGroups(loopCount: 2)
        #expect([[20, 20], [70, 0], [30, 0], [70, 0], [70, 0]].map { size(&groups, $0) } == [2, 2, 2, 2, 1])
    }

    @Test("groups end when the load does, or when they are turned off") func ending() {
        var groups = LoopGroups(loopCount: 2)
        #expect([size(&groups, [20, 20]), size(&groups, [0, 0], looks: 5), size(&groups, [0, 0], looks: 20)] == [2, 2, 1])
        #expect([size(&groups, [20, 20]), size(&groups, [30, 0], fill: 0, hasSpareCore: false)] == [2, 1])
    }

    @Test("a load that looks small only while it is spread is rarely gathered") func noFlapping() {
        var groups = LoopGroups(loopCount: 2)
        let sizes = (0..<6000).map { _ in size(&groups, groups.size == 1 ? [20, 20] : [100, 0]) }
        #expect(sizes.count { $0 == 2 } < 60)
    }
}
