import RESP
import Testing

@Suite("Keys that options name") struct MovableKeysTests {
    private func keys(_ words: String, in scope: CommandKeys.Scope) -> [String]? {
        var request: [UInt8] = []
        CommandWriter.append(words.split(separator: " ", omittingEmptySubsequences: false).map { Array($0.utf8) }, to: &request)
        return CommandKeys.all(of: request.span, in: scope)?.map { String(decoding: request[$0], as: UTF8.self) }
    }

    @Test(
        "the last of several targets counts, and no value of another option does",
        arguments: [
            ("SORT k", ["k"]), ("SORT k STORE d", ["k", "d"]), ("sort k limit 0 store ALPHA store a STORE b", ["k", "b"]),
            ("SORT k BY store GET STORE DESC", ["k"]), ("SORT k STORE", ["k"]), ("SORT_RO k BY w_*", ["k"]), ("SORT_RO k STORE d", ["k"]),
            ("GEORADIUS g 1 2 3 km STORE d", ["g", "d"]), ("GEORADIUSBYMEMBER g m 3 km COUNT 1 storedist d", ["g", "d"]),
            ("MIGRATE h 1 k 0 10 COPY", ["k"]), ("MIGRATE h 1  0 10 REPLACE AUTH KEYS KEYS a b", ["a", "b"]), ("MIGRATE h 1  0 10", []),
            // Redis reads a word up to its first NUL.
            ("SORT k STORE\0x d", ["k", "d"]), ("SORT k BY\0 store ALPHA", ["k"]), ("GEORADIUS g 1 2 3 km STOREDIST\0 d", ["g", "d"]),
            ("MIGRATE h 1  0 10 KEYS\0 a", ["a"]), ("XREAD STREAMS\0 s 0", ["s"]), ("XREAD COUNT\0 1 STREAMS s 0", ["s"]),
            ("DEBUG OBJECT k", ["k"]), ("MSETEX 2 a 1 b 2 EX 3", ["a", "b"]),
        ])
    func options(words: String, expected: [String]) { #expect(keys(words, in: .options) == expected) }

    @Test("patterns of SORT count only if asked for, and only if they can name a key")
    func patterns() {
        #expect(keys("SORT k BY w_* GET # GET o_*->f GET x STORE d", in: .patterns) == ["k", "w_*", "o_*->f", "d"])
        #expect(keys("SORT k BY w_* GET o_*", in: .options) == ["k"])
    }

    @Test("such commands count as unknown where options are not looked at", arguments: ["SORT k", "MIGRATE h 1 k 0 10", "GEORADIUS g 1 2 3 km"])
    func unknown(words: String) { #expect(keys(words, in: .arguments) == nil) }
}
