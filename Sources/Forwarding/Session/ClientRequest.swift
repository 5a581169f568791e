import Bytes
import RESP

/// A request that is not simply forwarded, parsed as far as its kind requires.
struct ClientRequest {
    let kind: CommandKind
    let argumentCount: Int
    /// Whether it may block its connection.
    let blocks: Bool
    /// All arguments including the name, if the kind needs them or the request was inline; otherwise empty.
    let arguments: [[UInt8]]
    /// The request to send, as an array of bulk strings, if it was inline or has been changed.
    let encoded: [UInt8]?

    /// Returns nil for an inline request with an unclosed quote.
    ///
    /// - Parameters:
    ///   - bytes: the client's bytes from the start of the request.
    ///   - isComplete: whether the whole request has arrived.
    init?(_ frame: RequestFrame, _ bytes: Span<UInt8>, kinds: CommandKinds, isComplete: Bool = true) {
        if frame.isInline {
            let lineEnd = frame.byteCount - 1
            let contentEnd = lineEnd > 0 && bytes[lineEnd - 1] == ASCII.carriageReturn ? lineEnd - 1 : lineEnd
            guard let words = InlineRequest.arguments(of: bytes.extracting(0..<contentEnd)) else { return nil }
            let encoded: [UInt8] = words.isEmpty ? [] : CommandWriter.encode(words)
            kind = words.isEmpty ? .plain : KeptRequest.kind(of: encoded.span, kinds)
            argumentCount = words.count
            arguments = words
            blocks = kind.blocks(encoded.span)
            self.encoded = encoded
        } else {
            let request = isComplete ? bytes.extracting(0..<frame.byteCount) : bytes
            let told = Request(frame, in: bytes, kinds).kind
            // A second argument too long to wait for is no subcommand, but Redis may take its beginning for one.
            kind = told == .unknown && frame.argumentCount > 1 && frame.second.isEmpty ? .disguised : told
            argumentCount = frame.argumentCount
            blocks = kind.blocks(request)
            arguments = kind.isReadWhole ? RequestArguments.all(of: request) : []
            encoded = nil
        }
    }

    var translation: ReplyTranslation? { kind == .namesClient ? NamedClient(arguments).map(ReplyTranslation.client) : kind.translation }

    /// Returns a CLIENT TRACKING … REDIRECT with the link's id in place of a client number; any other request unchanged.
    func redirected(_ knownLinkIDs: KnownLinkIDs) -> ClientRequest {
        guard kind == .clientTracking, let id = TrackingRequest.target(of: arguments), let link = knownLinkIDs.link(id), link != id else {
            return self
        }
        return ClientRequest(self, TrackingRequest.redirected(arguments, to: link))
    }

    private init(_ request: ClientRequest, _ arguments: [[UInt8]]) {
        (kind, argumentCount, blocks, self.arguments) = (request.kind, request.argumentCount, request.blocks, arguments)
        encoded = CommandWriter.encode(arguments)
    }

    /// Whether it may be forwarded in pieces. No valid request whose arguments are checked is that long.
    var mayBeLong: Bool { !kind.isReadWhole && kind != .quit && kind != .reset && kind != .sentinelHello && kind != .scan }

    /// The database that a SELECT chooses; nil if Redis would refuse it.
    var database: Int? { argumentCount == 2 ? Decimal.parseIndex(arguments[1]).flatMap { (0..<1 << 20).contains($0) ? $0 : nil } : nil }

    /// Whether it is an AUTH, or a HELLO with a password, and has no word that Redis may read differently.
    var isLogin: Bool {
        guard kind == .hello else { return kind == .auth && (2...3).contains(argumentCount) }
        let hello = HelloRequest(arguments)
        // After any other HELLO, an error does not tell whether the user has changed.
        let hasOnlyLoginAndName: Bool = argumentCount == (hello.name == nil ? 5 : 7) && hello.name.map { LocalReply.isName($0) } ?? true
        return hello.password != nil && hasOnlyLoginAndName && hello.options.allSatisfy { CommandWord.isPlain($0.span) }
    }

    /// Whether it is a blank line.
    var isEmpty: Bool { argumentCount == 0 }
}

extension CommandKind {
    /// Whether the session checks the arguments of such a request.
    var isReadWhole: Bool {
        switch self {
        case .select, .hello, .auth, .clientSetName, .clientSetInfo, .clientReply, .clientTracking, .clientNoEvict, .clientNoTouch, .clientPause,
            .namesClient, .changesRole, .stays, .scriptDebug, .disguised, .clusterQuestion:
            true
        default: false
        }
    }
}
