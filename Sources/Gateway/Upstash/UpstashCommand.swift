import Bytes
import RESP

/// Translates commands that only Upstash's server supports into ones that Redis supports.
///
/// | Upstash | Redis |
/// |---|---|
/// | a script or function with the flag `allow-key-locking`, as in @upstash/ratelimit | the same without it (``UpstashLua``) |
/// | the hash of such a script | that of the script without it (``TranslatedScripts``) |
/// | `SCAN … WITHTYPE` | a script that scans and adds the type of each key |
public enum UpstashCommand {
    /// Most arguments of a SCAN that is translated; more are never valid.
    private static let scanArgumentsMax = 16

    private static let scanScript = """
        local found = redis.call('SCAN', unpack(ARGV))
        local all = {}
        for _, key in ipairs(found[2]) do
            local kind = redis.call('TYPE', key)
            all[#all + 1] = key
            all[#all + 1] = type(kind) == 'table' and kind.ok or kind
        end
        return {found[1], all}
        """

    /// Returns the replacement for the command at these places of `request`; nil if none is needed.
    static func translated(_ request: Span<UInt8>, name: Range<Int>, firstArgument: Range<Int>?, sha1: GatewayRules.SHA1) -> [[UInt8]]? {
        guard let firstArgument else { return nil }
        let word: Span<UInt8> = request.extracting(name)
        let second: Span<UInt8> = request.extracting(firstArgument)
        switch word.count {
        case 4 where ASCII.equalsIgnoringCase(word, "SCAN"):
            return scan(RequestArguments.all(of: request))
        case 4 where ASCII.equalsIgnoringCase(word, "EVAL"), 7 where ASCII.equalsIgnoringCase(word, "EVAL_RO"):
            return second.begins(with: "#!lua") ? script(at: 1, of: RequestArguments.all(of: request), sha1: sha1) : nil
        case 7 where ASCII.equalsIgnoringCase(word, "EVALSHA"), 10 where ASCII.equalsIgnoringCase(word, "EVALSHA_RO"):
            guard let sent: [UInt8] = sentHash(of: second) else { return nil }
            var arguments: [[UInt8]] = RequestArguments.all(of: request)
            arguments[1] = sent
            return arguments
        case 6 where ASCII.equalsIgnoringCase(word, "SCRIPT") && ASCII.equalsIgnoringCase(second, "LOAD"):
            // The reply stays the hash of the text that Redis got, because that works through every instance.
            return script(at: 2, of: RequestArguments.all(of: request), sha1: sha1)
        case 6 where ASCII.equalsIgnoringCase(word, "SCRIPT") && ASCII.equalsIgnoringCase(second, "EXISTS"):
            return RequestArguments.all(of: request).map { sentHash(of: $0.span) ?? $0 }
        case 8 where ASCII.equalsIgnoringCase(word, "FUNCTION") && ASCII.equalsIgnoringCase(second, "LOAD"):
            let arguments: [[UInt8]] = RequestArguments.all(of: request)
            return arguments.last.flatMap(UpstashLua.library).map { arguments.dropLast() + [$0] }
        default: return nil
        }
    }

    /// Translates the script at `place`, and remembers its two hashes.
    private static func script(at place: Int, of arguments: [[UInt8]], sha1: GatewayRules.SHA1) -> [[UInt8]]? {
        guard place < arguments.count else { return nil }
        let written: [UInt8] = arguments[place]
        guard let sent: [UInt8] = UpstashLua.script(written) else { return nil }
        TranslatedScripts.shared.note(ScriptHash(digest: sha1(written.span)), sentAs: ScriptHash(digest: sha1(sent.span)))
        var translated: [[UInt8]] = arguments
        translated[place] = sent
        return translated
    }

    private static func sentHash(of digits: Span<UInt8>) -> [UInt8]? {
        guard let written: ScriptHash = ScriptHash(digits: digits) else { return nil }
        return TranslatedScripts.shared.sentHash(of: written)?.digits
    }

    /// Returns whether `request`, an EVAL, is the replacement for SCAN, so that its cursor is a scan cursor.
    public static func isScan(_ request: Span<UInt8>) -> Bool {
        var reader = ReplyReader()
        guard case .array? = reader.next(in: request), case .bulkString? = reader.next(in: request),
            case .bulkString(let script)? = reader.next(in: request)
        else { return false }
        return request.extracting(script).isEqual(to: scanScriptBytes.span)
    }

    private static let scanScriptBytes = Array(scanScript.utf8)

    private static func scan(_ arguments: [[UInt8]]) -> [[UInt8]]? {
        guard arguments.count <= scanArgumentsMax else { return nil }
        // Options come in pairs of name and value, so skip the values.
        let options = stride(from: 2, to: arguments.count, by: 2)
        guard let index = options.first(where: { ASCII.equalsIgnoringCase(arguments[$0], "WITHTYPE") }) else { return nil }
        var rest = arguments.dropFirst()
        rest.remove(at: index)
        return ["EVAL", scanScript, "0"].map { Array($0.utf8) } + rest
    }
}
