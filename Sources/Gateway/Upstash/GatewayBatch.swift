import Bytes

/// Several commands of one request, and the response built from their replies. The commands are stored one after another in
/// encoded form, and each is extracted when its turn comes, so a batch takes little more memory than its request.
public final class GatewayBatch {
    public enum Part {
        case command(GatewayCommand)
        /// The command is not run; its place in the response gives the reason.
        case refused(GatewayAnswer, ReplyPresentation)
    }

    public let answer: BatchAnswer
    public var commandCount: Int { ends.count }
    private let written: [UInt8]
    /// Commands that are too large to be copied when their turn comes. They are extracted in advance.
    private var large: [Int: GatewayCommand] = [:]
    /// Start of the first command in ``written``, and the end of each.
    private let first: Int
    private let ends: [Int]
    /// The reasons for commands that are not run, by their position.
    private let refusals: [Int: GatewayAnswer]
    public let database: Int
    private let shown: ReplyPresentation
    private let sender: CommandSender
    /// Position of the next command.
    private var place = 0
    private var held = HeldBytes()

    /// - Parameters:
    ///   - written: the encoded commands; for a transaction, from MULTI to EXEC.
    ///   - shown: how each command's reply is presented within `answer`.
    init(
        _ written: [UInt8], first: Int, ends: [Int], refusals: [Int: GatewayAnswer], database: Int, _ shown: ReplyPresentation,
        _ answer: BatchAnswer, _ sender: CommandSender
    ) {
        self.written = written
        self.first = first
        self.ends = ends
        self.refusals = refusals
        self.database = database
        self.shown = shown
        self.answer = answer
        self.sender = sender
        held.change(to: written.count + ends.count * MemoryLayout<Int>.size)
        guard written.count > LargeRequest.bytesMin, !answer.isTransaction else { return }
        for index in ends.indices where bytes(of: index).count > LargeRequest.bytesMin { large[index] = command(index) }
    }

    /// The memory of its commands, in bytes.
    public var heldBytes: Int { large.values.reduce(held.count) { $0 + $1.arguments.count } }
    /// Whether a command has been taken. A transaction is taken whole, and never begun.
    public var hasBegun: Bool { place > 0 }

    /// The number of commands that have not been taken.
    public var remainingCount: Int { ends.count - place }

    /// The next part; nil after the last.
    public var next: Part? {
        guard place < ends.count else { return nil }
        if let refusal = refusals[place] { return .refused(refusal, shown) }
        return .command(large[place] ?? command(place))
    }

    /// Moves on to the next part.
    public func advance() { place += 1 }

    /// Makes `command`, which came from ``next``, the next one, and so saves an allocation. Returns false if ``next`` must be asked.
    public func loadNext(into command: inout GatewayCommand) -> Bool {
        guard place < ends.count, refusals.isEmpty || refusals[place] == nil, bytes(of: place).count <= LargeRequest.bytesMin else { return false }
        let all: [UInt8] = written
        command.replaceArguments(with: all.span.extracting(bytes(of: place)))
        return true
    }

    private func bytes(of index: Int) -> Range<Int> { (index > 0 ? ends[index - 1] : first)..<ends[index] }

    private func command(_ index: Int) -> GatewayCommand {
        GatewayCommand(again: Array(written[bytes(of: index)]), database: database, shown, sender: sender)
    }

    /// The commands as one transaction (MULTI, all commands, EXEC), with the number of replies to expect.
    public var transaction: (requests: [UInt8], count: Int) { (written, ends.count + 2) }
}
