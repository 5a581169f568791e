import Access
import Rendering

/// How to present the reply to a request: everything that is kept of the request until the reply arrives.
public struct ReplyPresentation: Equatable {
    private var label = CommandLabel()
    public internal(set) var format = RenderFormat.json
    public internal(set) var framing = ResponseFraming()

    /// Options that few requests use; nil if there are none.
    public internal(set) var options: PresentationOptions?

    public init() {}

    mutating func reset() {
        label = CommandLabel()
        format = .json
        framing = ResponseFraming()
        if options !== nil { options = nil }
    }

    @inline(always) mutating func setName(_ name: Span<UInt8>) {
        label = CommandLabel(name)
        if label.isTooLong { setLongName(name) }
    }

    @inline(never) private mutating func setLongName(_ name: Span<UInt8>) { setOption(\.longName, [UInt8](name)) }

    var isNameOfLetters: Bool { label.hasOnlyLetters }

    /// Calls `body` with the command's name as typed.
    public func withName<Result: ~Copyable>(_ body: (Span<UInt8>) -> Result) -> Result {
        if let name = options?.values.longName { return body(name.span) }
        return label.withSpan(body)
    }

    /// Makes the reply a part of the response to `batch`.
    public mutating func belong(to batch: BatchAnswer) { setOption(\.batch, batch) }

    /// The response that the reply is a part of; nil if it is a response of its own.
    public var batch: BatchAnswer? { options?.values.batch }
    public var isWriteOfBatch: Bool { !framing.isRead && batch != nil }

    /// The Redis user that runs the command; nil for the proxy's own.
    public var redisUser: RedisUser? { options?.values.redisUser }

    /// What the client has written over other connections, as it was told (`Upstash-Sync-Token`); nil if it does not say.
    public var syncToken: [UInt8]? { options?.values.syncToken }

    public var isUpstash: Bool { options?.values.upstash != nil }

    /// Returns this presentation for a command that only reads, or one that may write.
    public func reading(_ isRead: Bool) -> ReplyPresentation {
        var shown = self
        shown.framing.isRead = isRead
        return shown
    }

    /// Returns this presentation for a reply from memory.
    ///
    /// - Parameter age: since when it is there, in milliseconds; nil for a reply from Redis.
    public func fromMemory(age: Int?) -> ReplyPresentation {
        guard let age else { return self }
        var shown = self
        shown.framing.age = UInt16(clamping: age / 1000)
        return shown
    }

    /// Returns this presentation for an error. A browser must not treat its text as an image, a style sheet or a page, and no
    /// cache may keep it.
    func ofError() -> ReplyPresentation {
        var shown = self
        shown.framing.isRead = false
        if format.renderer == .text { shown.format = .plainText }
        guard var values = options?.values, values.contentType != nil || values.filename != nil || values.preface != nil else { return shown }
        values.contentType = nil
        values.filename = nil
        values.preface = nil
        shown.options = PresentationOptions(values)
        return shown
    }

    var page: StoredPage { options?.values.page ?? .none }

    /// Returns what stands between the elements of a text; nil for lines. The parts of a file, such as an image, are joined.
    func separator(under rules: GatewayRules) -> [UInt8]? { options?.values.separator ?? (format == .plainText && !rules.isWebdis ? nil : []) }

    /// Returns what caches may do with the response.
    func caching(_ rules: GatewayRules) -> ResponseFields.Caching {
        guard framing.isRead else { return .nothing }
        guard let preface = options?.values.preface, preface.question == .lifetime, let milliseconds = preface.number, milliseconds >= 1000 else {
            return .whenAsked
        }
        return .seconds(Int(clamping: milliseconds / 1000), isPrivate: rules.answersDepend)
    }

    /// Whether the command is a preface, whose reply is not sent to the client.
    public var isPreface: Bool { options?.values.isPreface ?? false }

    public func takePreface(_ reply: Span<UInt8>) { options?.values.preface?.take(reply) }

    mutating func setOption<Value>(_ path: WritableKeyPath<PresentationOptions.Values, Value>, _ value: Value) {
        var values = options?.values ?? PresentationOptions.Values()
        values[keyPath: path] = value
        options = PresentationOptions(values)
    }
}

/// Presentation options that few requests use. A class, so that it takes only one word in all others.
public final class PresentationOptions: Equatable {
    public struct Values: Equatable {
        /// `?type=`: replaces the content type in a text format.
        public var contentType: [UInt8]?
        /// `?sep=`: separates the elements of an aggregate in a text format.
        public var separator: [UInt8]?
        /// `?filename=`: the name under which a browser saves the body.
        public var filename: [UInt8]?
        /// `?jsonp=` or `?callback=`: the function that receives the JSON. Validated; may be empty.
        public var callback: [UInt8]?
        public var ifNoneMatch: [UInt8]?
        var ifMatch: [UInt8]?
        var page: StoredPage = .none
        /// `?encoding=base64`: strings are sent in base64, so that no byte is lost in JSON.
        public var isBase64 = false
        /// The command's name if it is too long for a ``CommandLabel``.
        var longName: [UInt8]?
        /// The response that the reply is a part of.
        public var batch: BatchAnswer?
        /// The Redis user that runs the command; nil for the proxy's own.
        public var redisUser: RedisUser?
        /// The query that runs before the command.
        var preface: ReplyPreface?
        /// Whether this command is itself such a query.
        var isPreface = false
        /// See ``ReplyPresentation/syncToken``.
        var syncToken: [UInt8]?
        /// Set if the response is in Upstash's dialect.
        public var upstash: UpstashRules?
    }

    public let values: Values

    init(_ values: Values) { self.values = values }

    public static func == (left: PresentationOptions, right: PresentationOptions) -> Bool { left.values == right.values }
}
