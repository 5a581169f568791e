import Access
import Bytes
import RESP

/// A command from an HTTP request, and how its reply is presented.
public struct GatewayCommand: Equatable {
    /// The command in RESP, ready to be sent to Redis: an array of bulk strings.
    public internal(set) var arguments: [UInt8] = []
    public internal(set) var argumentCount = 0
    /// Range of the command's name in ``arguments``, as typed.
    public internal(set) var name = 0..<0
    /// Range of the first argument, which may be a subcommand.
    public internal(set) var firstArgument: Range<Int>?
    /// The database to run it in. If it does not exist, Redis says so in reply to SELECT.
    public internal(set) var database = 0
    public internal(set) var presentation = ReplyPresentation()
    /// How the replies are handled.
    public var kind = Kind.single

    /// The client, for a command that may last long (``mayLast``).
    public internal(set) var sender: CommandSender?

    /// Whether the client accepts Server-Sent Events.
    public internal(set) var acceptsEvents = false

    /// The id of the last event that the client has received, if it sent one.
    public internal(set) var lastEventID: [UInt8]?

    /// Whether the command was run before and its link was lost. It then runs on a link of its own, for the last time.
    public private(set) var isRerun = false

    /// The memory of a large command; released with its last copy.
    private var held: HeldShare?

    public enum Kind: Equatable {
        /// One reply makes one response.
        case single
        /// SUBSCRIBE and PSUBSCRIBE: the response lasts as long as the client listens.
        case subscription(isPattern: Bool)
        /// MONITOR in Upstash's dialect: the commands of all clients as Server-Sent Events.
        case monitoring
        /// XREAD for a client that accepts Server-Sent Events: the entries of streams.
        indirect case following(StreamFollower)
    }

    public init() {}

    /// Returns why the command may not run for `client` under the current rules; nil if it may.
    public func refusal(of client: GatewayClient, _ rules: GatewayRules) -> GatewayAnswer? {
        CommandGate(client, rules)
            .refusal(arguments.span, name: name, firstArgument: firstArgument, database: database, offersStreams: kind == .monitoring)?
            .naming(client)
    }

    var onlyReads: Bool { ReadingCommand.isNamed(arguments.span.extracting(name), arguments.span.extracting(firstArgument ?? 0..<0)) }

    /// Adds arguments at the end.
    mutating func append(_ more: [[UInt8]]) {
        let written: [UInt8] = CommandWriter.encode(RequestArguments.all(of: arguments.span) + more)
        self = GatewayCommand(again: written, database: database, presentation)
    }

    /// Marks the response as the last one on its connection.
    public mutating func endConnection() { presentation.framing.keepAlive = false }

    /// Clears the command, but keeps its memory for the next one.
    @inline(__always) public mutating func reset() {
        if !arguments.isEmpty { arguments.removeAll(keepingCapacity: true) }
        argumentCount = 0
        name = 0..<0
        firstArgument = nil
        database = 0
        acceptsEvents = false
        presentation.reset()
        // Each assignment would call the runtime to release nothing.
        if case .single = kind {} else { kind = .single }
        if sender != nil { sender = nil }
        if lastEventID != nil { lastEventID = nil }
        if held !== nil { held = nil }
        isRerun = false
    }

    /// Whether the command is too large to be copied in one go.
    public var isLarge: Bool { arguments.count > LargeRequest.bytesMin }

    /// Counts a large command towards the memory that clients hold.
    public mutating func holdIfLarge() { held = held ?? HeldShare(arguments.count) }

    /// Prepares the command for a wait of unknown length: it is counted, and gives up the spare memory that an earlier, larger one has left.
    public func waiting() -> GatewayCommand {
        var kept: GatewayCommand = self
        if !isLarge, arguments.capacity > arguments.count + ByteBuffer.retainedBytesMax {
            kept.arguments = [UInt8](arguments.span)
        }
        kept.holdIfLarge()
        return kept
    }

    /// Whether the client may wait long for the reply, or the response is endless.
    @inline(__always) public var mayLast: Bool {
        guard case .single = kind else { return true }
        return name.count > 4 && Self.blocks(arguments.span.extracting(name))
    }

    @inline(never) private static func blocks(_ name: Span<UInt8>) -> Bool {
        // All blocking commands begin with these letters, except WAIT, which hands out nothing.
        guard name[0] | 0x20 == UInt8(ascii: "b") || name[0] | 0x20 == UInt8(ascii: "x") else { return false }
        return CommandTable.standard.traits(of: name, second: Span()).flags.contains(.blocking)
    }

    /// Whether another command must run first.
    public var hasPreface: Bool {
        guard let options = presentation.options else { return false }
        return options.values.preface != nil && !options.values.isPreface
    }

    /// The commands to run first.
    public var prefaces: [GatewayCommand] {
        guard hasPreface, let last = presentation.options?.values.preface else { return [] }
        return [last.existence, last].compactMap(\.self).map { preface in
            var shown = presentation
            shown.setOption(\.preface, preface)
            shown.setOption(\.isPreface, true)
            return GatewayCommand(again: preface.request, database: database, shown)
        }
    }

    public mutating func run(as user: RedisUser?) {
        if let user { presentation.setOption(\.redisUser, user) }
    }

    /// Creates a command that is to be run again: `arguments`, as encoded by this module, presented as `presentation` says.
    public init(again arguments: [UInt8], database: Int, _ presentation: ReplyPresentation, isRerun: Bool = false, sender: CommandSender? = nil) {
        self.arguments = arguments
        self.sender = sender
        self.isRerun = isRerun
        self.database = database
        self.presentation = presentation
        findWords()
    }

    /// Makes it another command of the same batch, in the same memory.
    mutating func replaceArguments(with request: Span<UInt8>) {
        arguments.removeAll(keepingCapacity: true)
        arguments.append(request)
        if held !== nil { held = nil }
        findWords()
    }

    private mutating func findWords() {
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: arguments.span) else { return }
        argumentCount = count
        name = reader.nextBulkString(in: arguments.span) ?? 0..<0
        firstArgument = reader.nextBulkString(in: arguments.span)
        if arguments.count >= HeldMemory.countedBytesMin { holdIfLarge() }
    }
}
