import Bytes

/// The fields of the last request head and their meaning. Most clients send the same fields with every request, so they need not
/// be parsed again.
///
/// Fields with credentials are never kept, because the duration of the comparison would reveal how much of a guess is right.
public struct FieldMemo: Sendable {
    /// Longer field lines are not kept.
    private static let bytesMax = 2048

    /// The field lines and the final empty line; empty if nothing is kept.
    private var lines: [UInt8] = []
    private var head = RequestHead()

    /// The caller's findings about the fields, valid as long as the fields stay the same.
    public var findings: Findings = []

    /// Who has sent the last request, if somebody asks.
    public var sender = Sender()

    /// Whether the name of the next request's user is wanted, and that name.
    public var wantsUser = false
    public var user: [UInt8]?

    public struct Sender: Sendable {
        /// The hash of its credentials; 0 if there are none.
        public var login: UInt64 = 0
        /// The client's address, as named by a trusted proxy; nil if it is unknown.
        public var address: IPAddress?
        /// What the log shows of that; nil unless a proxy has named it.
        public var forwardedText: String?

        public init(login: UInt64 = 0, address: IPAddress? = nil, forwardedText: String? = nil) {
            self.login = login
            self.address = address
            self.forwardedText = forwardedText
        }
    }

    public struct Findings: OptionSet, Sendable {
        public let rawValue: UInt8
        public init(rawValue: UInt8) { self.rawValue = rawValue }

        /// The host and the page's origin are acceptable from a client on this machine.
        public static let mayComeFromLoopback = Findings(rawValue: 1)
        /// They are acceptable from any other client.
        public static let mayComeFromElsewhere = Findings(rawValue: 2)
    }

    public init() {}

    /// Length of the kept lines in bytes.
    var count: Int { lines.count }

    /// Copies the kept fields into `head`, whose request line has been read, if the same lines follow at `start`. Otherwise
    /// returns false.
    mutating func recall(at start: Int, in bytes: Span<UInt8>, into head: inout RequestHead, _ limits: HTTPLimits) -> Bool {
        guard lines.count > 0, bytes.count &- start >= lines.count, start &+ lines.count <= limits.headBytesMax,
            head.version == self.head.version, lines.span.isEqual(to: bytes.extracting(start..<(start &+ lines.count)))
        else { return false }
        head.takeFields(of: self.head, movedBy: start &- self.head.fieldLines.lowerBound)
        return true
    }

    /// Notes a head that was not parsed from lines.
    public mutating func forget() {
        lines.removeAll(keepingCapacity: true)
        findings = []
    }

    /// Keeps the fields of `head`, which ends at `end`.
    @inline(never) mutating func remember(_ head: RequestHead, upTo end: Int, in bytes: Span<UInt8>) {
        let start = head.fieldLines.lowerBound
        forget()
        guard head.authorization == nil, !head.hasOtherVersion, end &- start <= Self.bytesMax else { return }
        lines.append(bytes.extracting(start..<end))
        self.head = head
    }
}
