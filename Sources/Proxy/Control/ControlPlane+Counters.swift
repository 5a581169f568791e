import EventLoop
import HTTPFrontend
import Observability
import Watch

/// Collects counters and other facts from the worker loops on request.
extension ControlPlane {
    /// Asks every worker loop, and passes all answers to `done` on the control loop.
    func askLoops<Answer: Sendable>(_ question: @escaping @Sendable (Worker) -> Answer, _ done: @escaping ([Answer]) -> Void) {
        ask(workerMailboxes, question, done)
    }

    func ask<Answer: Sendable>(
        _ workers: [Mailbox<Worker>], _ question: @escaping @Sendable (Worker) -> Answer, _ done: @escaping ([Answer]) -> Void
    ) {
        var answers: [Answer] = []
        let count = workers.count
        let number = expectAnswers { (answer: Answer) in
            answers.append(answer)
            guard answers.count == count else { return false }
            done(answers)
            return true
        }
        for worker in workers {
            worker.post { [mailbox] worker in
                worker.catchUp()
                let answer = question(worker)
                mailbox.post { $0.answered(number, answer) }
            }
        }
    }

    /// Calls `done` when every worker loop has handled all that it was told so far.
    func awaitLoops(_ done: @escaping () -> Void) {
        let question: @Sendable (Worker) -> Bool = { _ in true }
        askLoops(question) { _ in done() }
    }

    /// Passes the sum of all loops' counters to `done`.
    ///
    /// - Parameter includingBuffers: see ``Worker/snapshot(includingBuffers:)``.
    func collectCounters(includingBuffers: Bool = false, _ done: @escaping (LoopCounters) -> Void) {
        let question: @Sendable (Worker) -> LoopCounters = { $0.snapshot(includingBuffers: includingBuffers) }
        ask(awakeMailboxes, question) { [self, dormant = dormantLoops.counters.values] answers in done(sum(answers + dormant)) }
    }

    /// Passes the counters of some pools to `done`, in their order. The cost does not depend on the other pools.
    func collectCounters(of wanted: [WatchedPool], _ done: @escaping ([PoolCounters]) -> Void) {
        let indices: [Int] = wanted.map(\.context.pool)
        let question: @Sendable (Worker) -> [PoolCounters] = { worker in
            indices.map { worker.context.pools.dropFirst($0).first?.snapshot ?? PoolCounters() }
        }
        let dormant: [[PoolCounters]] = dormantLoops.counters.values.map { loop in indices.map { loop.pools.dropFirst($0).first ?? PoolCounters() } }
        ask(awakeMailboxes, question) { [self] answers in
            let loops: [LoopCounters] = (answers + dormant).map { pools in
                var counters = LoopCounters()
                counters.pools = pools
                return counters
            }
            done(sum(loops, of: wanted).pools)
        }
    }

    /// Returns the sum of the loops' counters, with those of nodes at their clusters.
    ///
    /// - Parameter counted: the pools that the counters hold, unless they hold all.
    func sum(_ loops: [LoopCounters], of counted: [WatchedPool]? = nil) -> LoopCounters {
        var sum = loops.reduce(into: LoopCounters()) { $0.add($1) }
        let counted: [WatchedPool] = counted ?? pools.all
        let places: [Int: Int] = Dictionary(uniqueKeysWithValues: zip(counted.map(\.context.pool), counted.indices))
        let clusters = counted.enumerated().compactMap { index, pool in pool.cluster.flatMap { places[$0] }.map { (index, $0) } }
        let servers = counted.indices.filter { !counted[$0].settings.source.isCombined }
        sum.assignNodes(to: Dictionary(uniqueKeysWithValues: clusters), servers: Set(servers))
        return sum
    }

    /// Returns a number under which other loops can send answers to `take`, until it returns true for the last one.
    func expectAnswers<Answer: Sendable>(_ take: @escaping (Answer) -> Bool) -> Int {
        lastQuestion += 1
        questions[lastQuestion] = { answer in (answer as? Answer).map(take) ?? true }
        return lastQuestion
    }

    func answered(_ number: Int, _ answer: any Sendable) {
        if questions[number]?(answer) == true { questions[number] = nil }
    }

    /// Runs a command through the gateway, and passes its response to `done` on the control loop.
    func tryCommand(path: String, login: String, peer: SocketAddress?, _ done: @escaping ([UInt8]) -> Void) {
        let number = expectAnswers { (response: [UInt8]) in
            done(response)
            return true
        }
        guard let worker = workerMailboxes.first else { return answered(number, [UInt8]()) }
        worker.post { [mailbox] worker in
            _ = GatewayTrial(worker.http, path: path, login: login, peer: peer) { response in mailbox.post { $0.answered(number, response) } }
        }
    }
}
