import Bytes

/// The expected reply to a request on a client's own link, and what its success changes. Holds plain values only, because it is
/// read several times per request; strings are in a separate ``Settlement``.
enum ReplyExpectation: Equatable {
    /// One reply that changes nothing.
    case plain
    /// The same, to INFO.
    case information
    /// The same, but possibly after a while.
    case blocking
    /// Success leaves state behind that cannot be tracked.
    case stays
    /// It is unknown what success leaves behind.
    case unknown
    /// After success, the link's bytes are passed on unread.
    case monitor
    /// RESET after commands without replies: only its own reply shows that they have run.
    case reset
    case multi, exec, discard, watch, unwatch
    /// One confirmation for each named channel.
    case subscribe(SubscriptionKind, count: Int)
    /// One confirmation for each named channel. Without names, one for each subscription, but at least one.
    case unsubscribe(SubscriptionKind, count: Int)
    /// nil if the number is unreadable.
    case select(Int?)
    /// Success applies the ``Settlement`` added with it: of HELLO, AUTH, CLIENT SETNAME or CLIENT TRACKING ON.
    case hello, settles
    case trackingOff
    case noEvict(isOn: Bool)
    case noTouch(isOn: Bool)
    /// CLIENT PAUSE; 0 for CLIENT UNPAUSE.
    case pause(milliseconds: Int)
    /// Success may change how the server treats other clients.
    case reconfiguration
    /// CLIENT ID: the reply is the link's id.
    case id
    /// CLIENT REPLY ON: the first reply after a silence.
    case replyOn
}

/// How much of a reply is needed, besides its first byte.
public enum ReplyReading: Equatable, Sendable {
    case nothing
    /// The text of an error.
    case errors
    /// Its beginning and its end (``ReplyEdges``).
    case all
}

extension ReplyExpectation {
    /// How much of the reply is needed. Only some commands must tell their own success from `+QUEUED`.
    var reading: ReplyReading {
        switch self {
        case .plain, .information, .blocking, .stays, .unknown, .reset, .multi, .discard, .watch, .replyOn, .reconfiguration: .nothing
        case .exec: .errors
        case .monitor, .unwatch, .subscribe, .unsubscribe, .select, .hello, .settles, .trackingOff, .noEvict, .noTouch, .pause, .id: .all
        }
    }

    var isConfirmation: Bool {
        switch self {
        case .subscribe, .unsubscribe: true
        default: false
        }
    }

    /// Whether it is unknown, until this reply has come, how the next requests are answered. Such a request is sent only as the first in flight.
    var mayChangeLaterReplies: Bool { self == .hello || self == .replyOn || self == .stays || self == .unknown }

    /// Returns whether a reply, which is neither an error nor `+QUEUED`, means that Redis did what was asked.
    func isSuccess(_ marker: UInt8, _ edges: ReplyEdges) -> Bool {
        switch self {
        case .plain, .information, .blocking, .stays, .unknown, .subscribe, .unsubscribe, .reconfiguration: true
        case .exec: marker == UInt8(ascii: "*") || marker == UInt8(ascii: "_")
        case .multi, .discard, .watch, .replyOn, .reset: marker == UInt8(ascii: "+")
        case .id: marker == UInt8(ascii: ":")
        case .hello: marker == UInt8(ascii: "%") || marker == UInt8(ascii: "*")
        case .monitor, .unwatch, .select, .settles, .trackingOff, .noEvict, .noTouch, .pause: edges.isOK
        }
    }
}

/// The connection state that a client asked Redis to set.
enum Settlement: Equatable {
    case hello(HelloRequest)
    case name([UInt8])
    case tracking(arguments: [[UInt8]])
    case credentials(user: [UInt8]?, password: [UInt8])
}

/// The arguments of a HELLO. Source: https://redis.io/docs/latest/commands/hello/
struct HelloRequest: Equatable {
    var version: Int?
    var user: [UInt8]?
    var password: [UInt8]?
    var name: [UInt8]?

    /// The version, and every word in the place of an option.
    private(set) var options: [[UInt8]] = []
    /// Whether every option is known and complete.
    private(set) var isWellFormed = true

    /// Reads the arguments as far as they are valid. Redis refuses the others.
    init(_ arguments: [[UInt8]]) {
        guard arguments.count > 1 else { return }
        version = Decimal.parseIndex(arguments[1])
        options.append(arguments[1])
        var index = 2
        while index < arguments.count {
            let option = arguments[index]
            options.append(option)
            if ASCII.equalsIgnoringCase(option, "AUTH"), index + 2 < arguments.count {
                user = arguments[index + 1]
                password = arguments[index + 2]
                index += 3
            } else {
                let isName = ASCII.equalsIgnoringCase(option, "SETNAME") && index + 1 < arguments.count
                if isName { name = arguments[index + 1] } else { isWellFormed = false }
                index += 2
            }
        }
    }
}

public enum SubscriptionKind: Int, CaseIterable, Sendable {
    case channel, pattern, shard

    /// The name of the command that begins or ends such a subscription.
    public func command(isNew: Bool) -> String { ["", "p", "s"][rawValue] + (isNew ? "subscribe" : "unsubscribe") }

    /// Returns which subscriptions a command begins or ends; nil for any other command.
    public static func change(by kind: CommandKind) -> (kind: Self, isNew: Bool)? {
        switch kind {
        case .subscribe, .unsubscribe: (.channel, kind == .subscribe)
        case .psubscribe, .punsubscribe: (.pattern, kind == .psubscribe)
        case .ssubscribe, .sunsubscribe: (.shard, kind == .ssubscribe)
        default: nil
        }
    }
}

/// The awaited replies on one link, oldest first. Equal ones in a row share an entry.
struct ExpectationQueue {
    private var entries = FirstInFirstOut<(expectation: ReplyExpectation, count: Int)>()
    /// One for each ``ReplyExpectation/settles`` and ``ReplyExpectation/hello``, in their order.
    private var settlements: [Settlement] = []
    /// Number of unanswered requests.
    private(set) var count = 0
    /// How many of them may block.
    private(set) var blockingCount = 0

    var isEmpty: Bool { count == 0 }

    mutating func append(_ settlement: Settlement) {
        settlements.append(settlement)
        if case .hello = settlement { append(ReplyExpectation.hello) } else { append(.settles) }
    }

    /// Adds what is expected for a request that may change the state of its connection.
    mutating func append(_ kind: CommandKind, _ argumentCount: Int, _ arguments: [[UInt8]]) {
        if let (topics, isNew) = SubscriptionKind.change(by: kind) {
            return append(isNew ? .subscribe(topics, count: argumentCount - 1) : .unsubscribe(topics, count: argumentCount - 1))
        }
        let second = arguments.count > 1 ? arguments[1] : []
        let third = arguments.count > 2 ? arguments[2] : []
        let isOn = ASCII.equalsIgnoringCase(third, "ON")
        switch kind {
        case .monitor: append(.monitor)
        case .hello: append(.hello(HelloRequest(arguments)))
        case .auth where arguments.count == 2: append(.credentials(user: nil, password: second))
        case .auth where arguments.count == 3: append(.credentials(user: second, password: third))
        case .auth: append(.plain)
        case .clientID: append(.id)
        case .clientSetName: append(.name(third))
        case .select: append(.select(Decimal.parseIndex(second)))
        case .clientTracking where isOn: append(.tracking(arguments: arguments))
        case .clientTracking: append(.trackingOff)
        case .clientNoEvict: append(.noEvict(isOn: isOn))
        case .clientNoTouch: append(.noTouch(isOn: isOn))
        case .clientPause: append(.pause(milliseconds: Decimal.parseIndex(third) ?? 0))
        case .clientUnpause: append(.pause(milliseconds: 0))
        case .reconfigures: append(.reconfiguration)
        case .unknown: append(.unknown)
        default: append(.stays)
        }
    }

    mutating func append(_ expectation: ReplyExpectation) {
        count += 1
        if expectation == .blocking { blockingCount += 1 }
        if let last = entries.last, last.expectation == expectation {
            entries.last = (expectation, last.count + 1)
        } else {
            entries.append((expectation, 1))
        }
    }

    /// Adds `added` plain expectations behind a plain one.
    mutating func appendPlain(_ added: Int) {
        assert(last == .plain, "Cannot continue a run that has not begun")
        count += added
        entries.updateLast { $0.count += added }
    }

    /// How many of the next replies are plain.
    var leadingPlainCount: Int {
        guard let first = entries.first, case .plain = first.expectation else { return 0 }
        return first.count
    }

    mutating func removeLeadingPlain(_ removed: Int) {
        let left = leadingPlainCount - removed
        assert(left >= 0, "Cannot remove other expectations as plain ones")
        count -= removed
        if left > 0 {
            entries.first = (.plain, left)
        } else {
            entries.dropFirst()
        }
    }

    /// The expectation for the next reply; nil if none is awaited.
    var first: ReplyExpectation? { entries.first?.expectation }
    var last: ReplyExpectation? { entries.last?.expectation }

    /// Whether a login is unanswered.
    var asksForLogin: Bool {
        settlements.contains {
            switch $0 {
            case .credentials: true
            case .hello(let hello): hello.password != nil
            case .name, .tracking: false
            }
        }
    }

    func contains(_ expectation: ReplyExpectation) -> Bool { entries.all.contains { $0.expectation == expectation } }

    mutating func replaceFirst(_ expectation: ReplyExpectation) {
        guard let first = entries.first else { return }
        if first.expectation == .blocking { blockingCount -= 1 }
        if expectation == .blocking { blockingCount += 1 }
        if first.count > 1 {
            entries.first = (first.expectation, first.count - 1)
            entries.putFirst([(expectation, 1)])
        } else {
            entries.first = (expectation, 1)
        }
    }

    /// Removes the first expectation if its reply cannot change any state. Returns whether it did.
    mutating func removeFirstIfPlain() -> Bool {
        guard let first, first == .plain || first == .blocking else { return false }
        removeFirst()
        return true
    }

    /// Removes the first expectation. Returns the settlement that belongs to it, if any.
    @discardableResult
    mutating func removeFirst() -> Settlement? {
        guard let first = entries.first else { return nil }
        count -= 1
        if first.expectation == .blocking { blockingCount -= 1 }
        if first.count > 1 { entries.first = (first.expectation, first.count - 1) } else { entries.dropFirst() }
        return (first.expectation == .settles || first.expectation == .hello) && !settlements.isEmpty ? settlements.removeFirst() : nil
    }

    /// Removes all expectations, but keeps the memory that a usual client needs.
    mutating func removeAll() {
        entries.removeAll()
        if !settlements.isEmpty { settlements = [] }
        (count, blockingCount) = (0, 0)
    }
}
