import EventLoop
import Observability

/// Carries out the orders of the process that has replaced this one.
final class SuccessorOrders {
    private unowned let control: ControlPlane
    private let channel: ProcessChannel

    init(_ control: ControlPlane, _ channel: ProcessChannel) {
        self.control = control
        self.channel = channel
        channel.received = { [unowned self] in received($0) }
        channel.closed = { [unowned self] in leave("the successor has ended, so no operator's command would reach this process") }
    }

    private func received(_ text: String) {
        guard let message = ProcessOrder.Message(text) else { return }
        let answer: FormerProcess.Done = { [channel] in
            channel.send(ProcessOrder.Message(number: message.number, word: "\($0.inFlight)", rest: $0.problem).text)
        }
        guard let order = ProcessOrder(rawValue: message.word) else {
            return answer(ProcessOrder.Answer(problem: "a former process still has clients, and does not know the command \(message.word)"))
        }
        switch order {
        case .check: control.former.give(.check, answer)
        case .describe: describe(answer)
        case .pause: control.pauseAllProcesses(message.rest, answer)
        case .resume: control.resume(message.rest, answer)
        case .faultsOn, .faultsOff: control.injectFaults(order == .faultsOn) { _, outcome in answer(outcome) }
        case .reread: control.reloads.demand { _ in answer(ProcessOrder.Answer()) }
        case .reload: reload(answer)
        case .hold, .release: control.holdForFailover(message.rest, isHeld: order == .hold, answer)
        case .leave: control.beginDrain()
        }
    }

    private func describe(_ answer: @escaping FormerProcess.Done) {
        control.askLoops(\.facts) { [control] loops in
            let connections = control.sum(loops.map(\.counters)).connections
            let traffic: TrafficFindings = loops.reduce(into: TrafficFindings()) { $0.add($1.traffic) }
            let noisiest: [ClientName] = ClientRanking.leading(traffic.ranking.clients.map { ($0, $1) }).prefix(3).map(\.0)
            let names: [String] = noisiest.map { $0.name.isEmpty ? $0.address : "\($0.name.prefix(100)) at \($0.address)" }
            let count: String = CountText.text(connections[.resp] + connections[.http], "client")
            let own: String =
                "the former process \(ProcessIdentity.processID) still serves \(count)"
                + (names.isEmpty ? "" : " (noisiest: \(CountText.list(names)))")
            control.former.describe { answer(ProcessOrder.Answer(inFlight: 1, problem: own + ($0.map { "; \($0)" } ?? ""))) }
        }
    }

    private func reload(_ answer: @escaping FormerProcess.Done) {
        control.reloads.demand { [self] outcome in
            // The end of this process is the answer, so the successor changes servers only when no client is left here.
            guard !outcome.isRefused else { return leave("this process cannot take the configuration of its successor") }
            answer(ProcessOrder.Answer(problem: outcome.problems.first))
        }
    }

    private func leave(_ reason: String) {
        control.log.notice("the remaining clients are disconnected", metadata: ["reason": "\(reason)"])
        control.beginDrain()
    }
}
