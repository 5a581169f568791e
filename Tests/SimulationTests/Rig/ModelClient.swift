import RESP

/// A client of the proxy. Each of its writes has a value of its own, so that a ``WriteJudge`` can follow it.
final class ModelClient {
    struct Command {
        enum Kind {
            case setup, read, write, multi, queued, exec, discard, watch, unwatch

            /// The result of a `/multi-exec`, which is refused as one write is.
            case webTransaction
        }

        let kind: Kind
        let words: [String]
        /// The writes that depend on it: its own, or all those of its transaction.
        var values: [String] = []
        var sentAt = 0
        /// When the oldest command of all clients was sent that was unanswered at its own sending: the hold counts for all together.
        var oldestSentAt = 0
        var answeredAt = 0
        var clientNumber = 0
        /// Whether its reply has arrived before that of an earlier command, and so before `answeredAt`. Only HTTP/2 allows that.
        var hasOvertaken = false
        var isAnsweredAfterLeaving = false

        func writes(_ key: String) -> Bool { kind == .write && words[1] == key }
    }

    /// What must hold when one of its writes runs.
    struct Write {
        let key: String
        /// The values of its transaction; empty for a single write.
        var transaction: [String] = []
        /// The place of its WATCH among the client's commands.
        var watchIndex: Int?
    }

    enum Closing { case fin, reset }

    /// Makes a busy client's writes so long that they fill its memory at the proxy within a second. The model's servers ignore it.
    private static let padding = String(repeating: "x", count: 6000)

    let number: Int
    let habits: ClientHabits
    let connection: any ClientWay
    private var hasLeft = false
    private(set) var commands: [Command] = []
    private(set) var replies: [ReplyValue] = []
    /// The values of the writes that have succeeded.
    private(set) var acknowledged: [String] = []
    private let timeline: Timeline
    private let judge: WriteJudge
    /// The commands that it has yet to send.
    private var steps: [Command]
    private var valueCount = 0

    init(number: Int, _ habits: ClientHabits, _ end: WireEnd, _ timeline: Timeline, _ judge: WriteJudge) {
        self.number = number
        self.habits = habits
        self.timeline = timeline
        self.judge = judge
        steps = habits.setup.map { Command(kind: .setup, words: $0) }
        switch habits.way {
        case .resp: connection = ModelConnection(end, in: ModelProcess(timeline))
        case .http: connection = HTTPWay(end)
        case .webSocket: connection = WebSocketWay(end)
        case .http2: connection = HTTP2Way(end)
        }
        connection.valueArrived = { [unowned self] in received($0) }
        (connection as? HTTP2Way)?.valueOvertook = { [unowned self] in receivedEarly($0, to: replies.count + $1) }
        connection.peerClosed = { [unowned self] in
            guard !hasLeft else { return }
            judge.proxyClosed(self)
        }
    }

    var isOpen: Bool { !hasLeft && !connection.end.isClosed }
    var unansweredCount: Int { commands.count - replies.count }
    var unanswered: ArraySlice<Command> { commands.dropFirst(replies.count) }
    var oldestUnansweredAt: Int? { isOpen ? unanswered.first?.sentAt : nil }

    /// When it has last got a reply, or has sent a command after all were answered.
    var waitingSince: Int { max(unanswered.first?.sentAt ?? timeline.now, commands.prefix(replies.count).last?.answeredAt ?? 0) }

    /// Returns the size of `command` and of the earlier ones that were unanswered at its sending: the most that the proxy may have had to keep.
    func bytesInFlight(with command: Command) -> Int {
        let inFlight = commands.prefix(replies.count).filter { $0.answeredAt >= command.sentAt }
        return inFlight.reduce(0) { $0 + ReplyValue.bulks($1.words).encoded.count }
    }

    var hasTimedOut: Bool {
        guard let timeout = habits.timeoutMilliseconds, let oldestUnansweredAt else { return false }
        return timeline.now - oldestUnansweredAt >= timeout
    }

    var hasFinishedVisit: Bool { habits.pace == .visitor && replies.count > habits.setup.count && unansweredCount == 0 }
    private var isSettingUp: Bool { replies.count < habits.setup.count }

    /// Sends a write, and returns its value.
    @discardableResult func write(_ key: String = "list") -> String {
        let command = newWrite(key)
        send([command])
        return command.values[0]
    }

    func killScript() { send([Command(kind: .read, words: ["SCRIPT", "KILL"])]) }

    /// Sends a write, a read or a transaction, or the next step of one.
    func sendAnything() {
        let awaitsReplies = habits.goesStepByStep || isSettingUp
        guard !awaitsReplies || unansweredCount == 0 else { return }
        if steps.isEmpty {
            steps =
                switch habits.pace {
                case .calm: habits.way == .resp ? drawCommands() : drawWebCommands()
                case .busy: newReadAndWrite()
                case .visitor: [newWrite("visits")]
                }
        }
        send(awaitsReplies && habits.way == .resp ? [steps.removeFirst()] : exchange(&steps, with: []))
    }

    func leave(by closing: Closing = .reset) {
        guard isOpen else { return }
        timeline.note("client\(number) leaves by \(closing)")
        judge.clientLeft(self, closing)
        hasLeft = true
        switch closing {
        case .fin: connection.sayGoodbye()
        case .reset: connection.end.abort()
        }
    }

    private func receivedEarly(_ reply: ReplyValue, to index: Int) {
        commands[index].hasOvertaken = true
        var command = commands[index]
        command.clientNumber = number
        command.answeredAt = timeline.now
        timeline.note("client\(number) gets \(reply) ahead of earlier replies, for a command sent at \(command.sentAt)")
        judge.replyOvertook(reply, command)
    }

    private func received(_ reply: ReplyValue) {
        let index = replies.count
        replies.append(reply)
        guard index < commands.count else { return }
        commands[index].clientNumber = number
        commands[index].answeredAt = timeline.now
        commands[index].isAnsweredAfterLeaving = hasLeft
        let command = commands[index]
        timeline.note(
            "client\(number) gets \(reply) for \(command.words.prefix { $0 != Self.padding }.joined(separator: " ")), sent at \(command.sentAt)")
        judge.clientIsTold(reply, to: command)
        if reply.isResult {
            acknowledged += command.values
        }
        // A library gives up a connection that it could not set up.
        if command.kind == .setup, reply.errorText != nil {
            leave(by: .fin)
        }
    }

    private func drawCommands() -> [Command] {
        let key = "k\(timeline.random.number(0...2))"
        switch timeline.random.number(1...10) {
        case 1...4: return [newWrite(key)]
        case 5, 6: return [newRead()]
        case 7: return [Command(kind: .unwatch, words: ["UNWATCH"])]
        default: return newTransaction(key)
        }
    }

    private func drawWebCommands() -> [Command] {
        let key = "k\(timeline.random.number(0...2))"
        switch timeline.random.number(1...10) {
        case 1, 2: return [newWrite(key)]
        case 3: return [newRead()]
        // A client that sent more behind a long poll would have nothing else in flight for most of the time.
        case 4 where unansweredCount == 0: return [newPop(key)]
        case 5 where unansweredCount == 0:
            return [Command(kind: .read, words: ["XREAD", "BLOCK", "\(timeline.random.number(50...1500))", "STREAMS", "read-" + newValue(), "0"])]
        case 6...8 where habits.way == .http: return newWebTransaction(key)
        default: return (0..<timeline.random.number(2...4)).map { _ in timeline.random.chance(70) ? newWrite(key) : newRead() }
        }
    }

    /// In the model, a pop that gets its job after the given milliseconds stores its second word as a write does.
    private func newPop(_ key: String) -> Command {
        let values = newWrite(key).values
        return Command(kind: .write, words: ["BLPOP", key, values[0], "\(timeline.random.number(0...600))", "0"], values: values)
    }

    /// A new client's long transaction gets a link of its own.
    private func newWebTransaction(_ key: String) -> [Command] {
        let values = (0..<(timeline.random.chance(15) ? 18 : timeline.random.number(1...3))).map { _ in newValue() }
        for value in values {
            judge.expect(value, as: Write(key: key, transaction: values), of: self)
        }
        let queued = values.map { Command(kind: .queued, words: ["RPUSH", key, $0]) }
        return [Command(kind: .multi, words: ["MULTI"])] + queued + [Command(kind: .webTransaction, words: ["EXEC"], values: values)]
    }

    private func newWrite(_ key: String) -> Command {
        let value = newValue()
        judge.expect(value, as: Write(key: key), of: self)
        return Command(kind: .write, words: ["RPUSH", key, value], values: [value])
    }

    /// Reads the last value of one of the client's own lists, and adds to one. The last word of the read only tells it from others.
    private func newReadAndWrite() -> [Command] {
        let keys = (0..<2).map { _ in "busy\(number)k\(timeline.random.number(0...1))" }
        let read = Command(kind: .read, words: ["LINDEX", keys[0], "-1", "read-" + newValue()])
        let write = newWrite(keys[1])
        return [read, Command(kind: .write, words: write.words + [Self.padding], values: write.values)]
    }

    /// No other command has its key.
    private func newRead() -> Command { Command(kind: .read, words: ["LLEN", "read-" + newValue()]) }

    private func newTransaction(_ key: String) -> [Command] {
        let values = (0..<timeline.random.number(1...3)).map { _ in newValue() }
        var write = Write(key: key, transaction: values)
        var steps: [Command] = []
        if timeline.random.chance(habits.goesStepByStep ? 70 : 40) {
            write.watchIndex = commands.count
            steps.append(Command(kind: .watch, words: ["WATCH", key]))
            steps += (0..<timeline.random.number(0...2)).map { _ in newRead() }
        }
        steps.append(Command(kind: .multi, words: ["MULTI"]))
        for value in values {
            judge.expect(value, as: write, of: self)
            steps.append(Command(kind: .queued, words: ["RPUSH", key, value]))
        }
        let commits = timeline.random.chance(90)
        return steps + [Command(kind: commits ? .exec : .discard, words: [commits ? "EXEC" : "DISCARD"], values: values)]
    }

    private func newValue() -> String {
        valueCount += 1
        return "c\(number)-\(valueCount)"
    }

    private func send(_ together: [Command]) {
        let oldestSentAt = judge.oldestUnansweredAt() ?? timeline.now
        for var command in together {
            command.sentAt = timeline.now
            command.oldestSentAt = oldestSentAt
            commands.append(command)
        }
        connection.send(commands: together.map(\.words))
    }
}

extension ReplyValue {
    /// Whether it is what a server answers to a read, a write or a transaction that has run.
    var isResult: Bool {
        switch self {
        case .integer, .array: true
        default: false
        }
    }

    var errorCode: String? { errorText.map { String($0.prefix { $0 != " " }) } }
}
