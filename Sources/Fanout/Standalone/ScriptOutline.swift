import Bytes

/// What the ``ScriptPrologue`` must know of a script, found in one pass.
struct ScriptOutline {
    /// No command has a longer name.
    private static let nameBytesMax = 32

    /// Its short strings in lower case, among them the names of its commands.
    private(set) var strings: Set<[UInt8]> = []
    /// Whether it uses Valkey's name for the `redis` object.
    private(set) var namesServer = false
    /// Whether it may reach that object as a global: through `_G`, or in code that it compiles.
    private(set) var reachesGlobals = false
    /// Where the calls of `redis.call` are that follow a `return`. Lua forgets the line of such a tail call.
    private(set) var returnedCalls: [Range<Int>] = []

    /// The variables that hold `redis.call`.
    private var aliases: Set<ArraySlice<UInt8>> = []
    /// The last few tokens, the newest first.
    private var recent: [LuaTokens.Token] = []
    private var openCall: (start: Int, depth: Int)?

    init(_ body: ArraySlice<UInt8>) {
        for token in LuaTokens(rest: body) {
            if token.kind == .string, token.text.count <= Self.nameBytesMax { strings.insert(token.text.map(ASCII.lowercased)) }
            if token.isCode("server") { namesServer = true }
            if token.isCode("_G") || token.isCode("loadstring") || token.isCode("load") { reachesGlobals = true }
            if token.isCode("(") { parenthesisOpened() } else { noteAlias() }
            if token.isCode(")") { parenthesisClosed(at: token.text.endIndex) }
            recent.insert(token, at: 0)
            if recent.count > 5 { recent.removeLast() }
        }
    }

    private func isRecent(_ code: String, at age: Int) -> Bool { recent.count > age && recent[age].isCode(code) }

    private var followsCallField: Bool { isRecent("call", at: 0) && isRecent(".", at: 1) && (isRecent("redis", at: 2) || isRecent("server", at: 2)) }

    private mutating func noteAlias() {
        if followsCallField, isRecent("=", at: 3), recent.count > 4, recent[4].kind == .word { aliases.insert(recent[4].text) }
    }

    private mutating func parenthesisOpened() {
        if openCall != nil {
            openCall?.depth += 1
        } else if followsCallField, isRecent("return", at: 3) {
            openCall = (recent[2].text.startIndex, 1)
        } else if isRecent("return", at: 1), recent[0].kind == .word, aliases.contains(recent[0].text) {
            openCall = (recent[0].text.startIndex, 1)
        }
    }

    private mutating func parenthesisClosed(at end: Int) {
        openCall?.depth -= 1
        guard let call = openCall, call.depth == 0 else { return }
        returnedCalls.append(call.start..<end)
        openCall = nil
    }
}
