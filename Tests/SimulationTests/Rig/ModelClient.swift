import RESP

/// A client of the proxy. Each of its writes has a value of its own, so that a ``WriteJudge`` can follow it.
final class ModelClient {
    struct Command {
        enum Kind { case read, write, multi, queued, exec, discard, watch, unwatch }

        let kind: Kind
        /// The writes that depend on it: its own, or all those of its transaction.
        var values: [String] = []
        /// For a read, the key that no other command has.
        var key = ""
        /// From when the oldest command of all clients was sent that was unanswered at its own sending: the hold counts for all together.
        var waitedMilliseconds = 0
    }

    let number: Int
    private(set) var commands: [Command] = []
    private(set) var replies: [ReplyValue] = []
    /// The values of the single writes that have succeeded.
    private(set) var acknowledged: [String] = []
    private let connection: ModelConnection
    private let timeline: Timeline
    private let judge: WriteJudge
    private var sentAt: [(own: Int, oldest: Int)] = []
    private var valueCount = 0

    init(number: Int, _ end: WireEnd, _ timeline: Timeline, _ judge: WriteJudge) {
        self.number = number
        self.timeline = timeline
        self.judge = judge
        connection = ModelConnection(end, in: ModelProcess(timeline))
        connection.valueArrived = { [unowned self] in received($0) }
    }

    var isOpen: Bool { connection.isOpen }
    var unansweredCount: Int { commands.count - replies.count }

    var oldestUnansweredAt: Int? { isOpen && unansweredCount > 0 ? sentAt[replies.count].own : nil }

    /// Sends a write, and returns its value.
    @discardableResult func write(_ key: String = "list") -> String {
        let value = newValue()
        send(Command(kind: .write, values: [value]), "RPUSH", key, value)
        return value
    }

    func killScript() { send(Command(kind: .read), "SCRIPT", "KILL") }

    /// Sends a write, a read or a transaction.
    func sendAnything() {
        let key = "k\(timeline.random.number(0...2))"
        switch timeline.random.number(1...10) {
        case 1...4: write(key)
        case 5, 6: read()
        case 7: send(Command(kind: .unwatch), "UNWATCH")
        default: sendTransaction(key)
        }
    }

    func leave() {
        timeline.note("client\(number) leaves")
        judge.clientLeft(unanswered: commands.dropFirst(replies.count).flatMap(\.values))
        connection.end.abort()
    }

    private func received(_ reply: ReplyValue) {
        let index = replies.count
        replies.append(reply)
        guard index < commands.count else { return }
        judge.clientIsTold(reply, of: commands[index].values)
        if case .integer = reply { acknowledged += commands[index].values }
        commands[index].waitedMilliseconds = timeline.now - sentAt[index].oldest
        timeline.note("client\(number) gets \(reply) for \(commands[index].kind) \(commands[index].key)\(commands[index].values)")
    }

    private func read() {
        let key = "read-" + newValue()
        send(Command(kind: .read, key: key), "LLEN", key)
    }

    private func sendTransaction(_ key: String) {
        let values = (0..<timeline.random.number(1...3)).map { _ in newValue() }
        if timeline.random.chance(40) {
            judge.expectWatch(for: values)
            send(Command(kind: .watch), "WATCH", key)
            if timeline.random.chance(50) { read() }
        }
        send(Command(kind: .multi), "MULTI")
        for value in values { send(Command(kind: .queued), "RPUSH", key, value) }
        let commits = timeline.random.chance(90)
        send(Command(kind: commits ? .exec : .discard, values: values), commits ? "EXEC" : "DISCARD")
    }

    private func newValue() -> String {
        valueCount += 1
        return "c\(number)-\(valueCount)"
    }

    private func send(_ command: Command, _ words: String...) {
        sentAt.append((timeline.now, judge.oldestUnansweredAt() ?? timeline.now))
        commands.append(command)
        connection.send(.bulks(words))
    }
}
