import EventLoop

/// Gives orders to the process that this one has replaced, which passes them on to its own predecessor. Without one, each order succeeds at once.
final class FormerProcess {
    typealias Done = (ProcessOrder.Answer) -> Void

    private let loop: EventLoop
    private var process: Predecessor?
    private var channel: ProcessChannel?
    private var awaited: [Int: (deadline: LoopTimer, done: Done)] = [:]
    private var lastNumber = 0

    init(_ loop: EventLoop) { self.loop = loop }

    var isRunning: Bool { process?.isRunning == true }

    /// Tells `predecessor` that this process serves.
    func replace(_ predecessor: Predecessor) {
        process = predecessor
        channel = predecessor.tellReady(loop)
        channel?.received = { [unowned self] text in
            guard let message = ProcessOrder.Message(text) else { return }
            answered(message.number, ProcessOrder.Answer(inFlight: Int(message.word) ?? 0, problem: message.rest))
        }
        channel?.closed = { [unowned self] in
            process = nil
            channel = nil
            // No client is left for whom an order could fail.
            for number in awaited.keys.sorted() { answered(number, ProcessOrder.Answer()) }
        }
    }

    func give(_ order: ProcessOrder, pool: String? = nil, _ done: @escaping Done = { _ in }) {
        guard let process, let channel, isRunning else { return done(ProcessOrder.Answer()) }
        lastNumber += 1
        let deadline = LoopTimer(loop, milliseconds: order.limitMilliseconds) { [unowned self, number = lastNumber] in
            answered(number, ProcessOrder.Answer(problem: "the former process \(process.processID) still has clients, and does not answer"))
        }
        awaited[lastNumber] = (deadline, done)
        channel.send(ProcessOrder.Message(number: lastNumber, word: order.rawValue, rest: pool).text)
    }

    /// Passes on which former processes still serve whom; nil if there is none.
    func describe(_ done: @escaping (String?) -> Void) {
        give(.describe) { [unowned self] answer in
            guard let process, isRunning else { return done(nil) }
            done(answer.inFlight > 0 ? answer.problem : "the former process \(process.processID) still serves clients")
        }
    }

    private func answered(_ number: Int, _ answer: ProcessOrder.Answer) { awaited.removeValue(forKey: number)?.done(answer) }
}
