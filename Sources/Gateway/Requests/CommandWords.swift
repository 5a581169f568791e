import Access
import Bytes
import RESP

/// Checks that Redis reads the significant words of a command as we do.
///
/// Redis compares them as C strings, which end at a zero byte, and finds command names by hashing all their bytes. It reads
/// `BLOCK\0x` as BLOCK, and it may read `FLUSHALL\0n` as FLUSHALL. A word that is not all visible ASCII might therefore mean
/// anything.
enum CommandWords {
    /// Returns whether the command name, the subcommand, and the options that change what a command accesses or waits for are all
    /// visible ASCII.
    ///
    /// - Parameter rules: its access rules may distinguish commands by their first argument.
    static func areReadable(_ request: Span<UInt8>, name: Range<Int>, firstArgument: Range<Int>?, _ rules: GatewayRules) -> Bool {
        let word = request.extracting(name)
        guard VisibleASCII.isAll(word) || (rules.isWebdis && isForeignName(word)) else { return false }
        if let firstArgument, !VisibleASCII.isAll(request.extracting(firstArgument)),
            CommandTable.standard.isContainer(word) || (!rules.access.isOpen && rules.access.namesSubcommands(of: word))
        {
            return false
        }
        switch word.count {
        case 4 where ASCII.equalsIgnoringCase(word, "COPY"): return areOptionsReadable(request, from: 3) { _ in 0 }
        case 5 where ASCII.equalsIgnoringCase(word, "XREAD"), 10 where ASCII.equalsIgnoringCase(word, "XREADGROUP"):
            return areOptionsReadable(request, from: 1, StreamReadOptions.valueCount)
        default: return true
        }
    }

    /// Returns whether a name contains no blanks or control characters, so that nothing can end the word early. If it has letters
    /// outside ASCII, Redis does not know the command, and Webdis's clients receive Redis's error for it.
    private static func isForeignName(_ name: Span<UInt8>) -> Bool { name.indices.allSatisfy { name[$0] > ASCII.space && name[$0] != 0x7F } }

    /// Checks the options from the argument `first` on. `valueCount` returns how many values follow an option.
    @inline(never) private static func areOptionsReadable(_ request: Span<UInt8>, from first: Int, _ valueCount: (Span<UInt8>) -> Int?) -> Bool {
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: request) else { return false }
        var skipped = first
        for _ in 0..<count {
            guard case .bulkString(let range)? = reader.next(in: request) else { return false }
            if skipped > 0 {
                skipped -= 1
                continue
            }
            let word = request.extracting(range)
            guard VisibleASCII.isAll(word) else { return false }
            guard let values = valueCount(word) else { return true }
            skipped = values
        }
        return true
    }
}
