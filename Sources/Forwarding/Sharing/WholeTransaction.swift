import RESP

/// A transaction that can use a shared link: it is short, complete from MULTI to EXEC, and has only commands that could share a link anyway.
public struct WholeTransaction {
    /// The most bytes and commands. Its replies are held back until all have arrived, so a longer one gets a link of its own.
    private static let bytesMax = 16 << 10
    static let commandsMax = 128

    public private(set) var byteCount = 0
    /// Number of commands, MULTI and EXEC included, and how many of them only read.
    public private(set) var commandCount = 0
    public private(set) var readCount = 0

    /// Reads the transaction that `bytes` begins with; nil if it is not such a one.
    ///
    /// - Parameters:
    ///   - countMax: the most commands that its client may send now.
    ///   - run: gets its requests.
    public init?(_ bytes: Span<UInt8>, _ kinds: CommandKinds, limits: RESPLimits = RESPLimits(), countMax: Int = .max, run: RequestRun? = nil) {
        run?.removeAll()
        while commandCount < min(countMax, Self.commandsMax) {
            let rest = bytes.extracting(byteCount..<min(bytes.count, Self.bytesMax))
            guard let frame = RequestScanner.wholeRequest(rest, limits: limits) else { return nil }
            byteCount += frame.byteCount
            commandCount += 1
            let request = Request(frame, in: rest, kinds)
            run?.append(request)
            switch (request.kind, isFirst: commandCount == 1) {
            case (.multi, isFirst: true) where frame.argumentCount == 1: break
            case (.exec, isFirst: false) where frame.argumentCount == 1: return
            case (.read, isFirst: false): readCount += 1
            case (.plain, isFirst: false): break
            default: return nil
            }
        }
        return nil
    }

    /// Whether it changes nothing.
    var onlyReads: Bool { readCount == commandCount - 2 }
}
