import Observability
import Testing

@Suite("Dealing clients to loops") struct LoopLoadTests {
    @Test(
        "a loop at work is filled first, and otherwise clients are dealt evenly",
        arguments: [
            ([0, 0], 50, [1, 1, 0, 1, 0, 1]), ([9, 0], 50, [1, 1, 0, 1, 0, 1]), ([20, 0], 50, [0, 0, 0, 1, 1, 1]), ([20, 0], 0, [1, 1, 0, 1, 0, 1]),
            ([90, 0], 50, [1, 1, 0, 1, 0, 1]), ([20, 0], 100, [0, 0, 0, 0, 0, 0]),
        ])
    func dealt(percents: [Int], fill: Int, expected: [Int]) {
        let loads = percents.map { _ in LoopLoad() }
        loads[0].clients.add(.resp, 2)
        for (load, percent) in zip(loads, percents) { load.measured(percent: percent, fill: fill) }
        let dealt = expected.map { _ in
            let loop = LoopLoad.next(among: loads)
            loads[loop].clients.add(.http, 1)
            return loop
        }
        #expect(dealt == expected)
    }
}
