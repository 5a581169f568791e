import Servers
import Testing

@Suite("The state of a server") struct ServerHealthTests {
    private enum Input {
        case answer(ServerHealth.Condition)
        case overdue, close, timeout, callDown
        case stranger(Bool)
    }

    /// Returns the state after each input. They are 600 ms apart, and a gap may last 1 s.
    private func states(_ inputs: Input...) -> [ServerState] {
        var health = ServerHealth()
        var states: [ServerState] = []
        for (index, input) in inputs.enumerated() {
            let now = 600 * index
            health.asked(now: now)
            switch input {
            case .answer(let condition): health.answered(condition, now: now)
            case .overdue: health.replyBecameOverdue()
            case .close: _ = health.connectionClosed()
            case .timeout: _ = health.connectionTimedOut(gapMilliseconds: 1000, now: now)
            case .callDown: health.calledDown()
            case .stranger(let isStranger): health.identified(asStranger: isStranger)
            }
            states.append(health.state)
        }
        return states
    }

    private let well = Input.answer(.working)

    @Test("a late server is slow until it has been prompt for a second") func slow() {
        #expect(states(well, .overdue, well, well, well) == [.healthy, .slow, .slow, .slow, .healthy])
        #expect(states(.overdue, well) == [.unknown, .slow])
    }

    @Test("one closed connection proves nothing, and two do") func closed() {
        #expect(states(well, .close, well, .close, .close, .overdue) == [.healthy, .healthy, .healthy, .healthy, .unreachable, .unreachable])
        #expect(states(.close, well) == [.unreachable, .healthy])
    }

    @Test("a silent machine is unreachable after the gap") func gap() {
        #expect(states(well, .timeout, .timeout, .timeout) == [.healthy, .slow, .slow, .unreachable])
    }

    @Test("only a silent server can be called down") func calledDown() {
        #expect(states(well, .callDown, .overdue, .callDown, .overdue) == [.healthy, .healthy, .slow, .unreachable, .unreachable])
    }

    @Test("replies name the condition") func conditions() {
        #expect(states(.answer(.loading), .overdue, .answer(.refusingWrites), .answer(.busy)) == [.loading, .loading, .refusingWrites, .slow])
        #expect(states(well, .stranger(true), well, .stranger(false)) == [.healthy, .stranger, .stranger, .healthy])
    }
}
