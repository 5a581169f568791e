import Bytes
import RESP

/// The library that a client reported with CLIENT SETINFO. Clients that report the same one share an object.
///
/// Source: https://redis.io/docs/latest/commands/client-setinfo/
public final class ClientLibrary: Sendable, Hashable {
    /// Empty if not reported.
    public let name, version: [UInt8]
    /// See ``CallerPatience``.
    public let patienceMilliseconds: Int?

    init(name: [UInt8] = [], version: [UInt8] = [], isRedisson: Bool = false) {
        (self.name, self.version) = (name, version)
        patienceMilliseconds = isRedisson ? CallerPatience.ofRedisson : CallerPatience.milliseconds(name: name, version: version)
    }

    /// Whether it drops a connection whose first INFO names another role than it has asked the sentinels for. It accepts one that names none.
    public var checksRole: Bool { name.starts(with: "ioredis".utf8) || name.starts(with: "iovalkey".utf8) }

    public static func == (left: ClientLibrary, right: ClientLibrary) -> Bool { left.name == right.name && left.version == right.version }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(name)
        hasher.combine(version)
    }

    /// Returns the requests that change the library shown for a link from `shown` to `wanted`, and their number.
    public static func requests(from shown: ClientLibrary?, to wanted: ClientLibrary?) -> (bytes: [UInt8], count: Int) {
        var (bytes, count): ([UInt8], Int) = ([], 0)
        for (word, before, after) in [("LIB-NAME", shown?.name ?? [], wanted?.name ?? []), ("LIB-VER", shown?.version ?? [], wanted?.version ?? [])]
        where before != after {
            bytes += OwnCommand.encode("CLIENT", [Array("SETINFO".utf8), Array(word.utf8), after])
            count += 1
        }
        return (bytes, count)
    }

    /// Returns whether the server that sent this reply to HELLO supports CLIENT SETINFO: Redis and Valkey do since 7.2.
    public static func isKnown(byServer facts: ReplyValue) -> Bool { ServerVersion(facts).map { $0 >= ServerVersion(7, 2) } ?? false }
}

/// The libraries of the clients that share ``SessionRules``.
final class ClientLibraries {
    private static let countMax = 256
    private static let greetingBytesMax: Int = 16 << 10
    private static let greetingCountMax: Int = 64
    private static let greetingNames: [StaticString] = ["AUTH", "HELLO", "SELECT", "CLIENT", "READONLY"]
    private var known: Set<ClientLibrary> = []
    private let unnamed: ClientLibrary = ClientLibrary()
    private let redisson: ClientLibrary = ClientLibrary(isRedisson: true)

    /// Returns the library of a client that has named none, by its first command after its login and options; nil if `input` lacks that command.
    func unnamed(sending input: Span<UInt8>) -> ClientLibrary? {
        var start: Int = 0
        for _ in 0..<Self.greetingCountMax {
            guard let frame = KeptRequest.frame(in: input.extracting(droppingFirst: start)) else {
                return input.count - start > Self.greetingBytesMax ? unnamed : nil
            }
            let request: Span<UInt8> = input.extracting(start..<(start + frame.byteCount))
            // Most other libraries, and people, write the name in small letters.
            guard !request.spells("*1\r\n$4\r\nPING\r\n") else { return redisson }
            guard !frame.isInline, Self.greetingNames.contains(where: { request.extracting(frame.name).spells($0) }) else { return unnamed }
            start += frame.byteCount
        }
        return unnamed
    }

    /// Returns the shared object for `library`, or `library` itself if there are too many.
    func shared(_ library: ClientLibrary) -> ClientLibrary {
        if let index = known.firstIndex(of: library) { return known[index] }
        if known.count < Self.countMax { known.insert(library) }
        return library
    }

    /// Applies a CLIENT SETINFO with these `arguments`, and returns the reply. Redis keeps the library after RESET.
    func setInfo(_ arguments: [[UInt8]], of library: inout ClientLibrary?) -> [UInt8] {
        let (attribute, text) = (arguments[2], arguments[3])
        let reply = LocalReply.setInfo(attribute: attribute, text: text)
        if reply == LocalReply.ok {
            let isName = ASCII.equalsIgnoringCase(attribute, "LIB-NAME")
            let said = ClientLibrary(name: isName ? text : library?.name ?? [], version: isName ? library?.version ?? [] : text)
            library = said.name.isEmpty && said.version.isEmpty ? unnamed : shared(said)
        }
        return reply
    }
}
