import Forwarding
import RESP
import Testing

@Suite("Commands that a server has described") struct LearnedCommandTests {
    private let catalog = CommandCatalog()

    private static func map(_ fields: KeyValuePairs<String, ReplyValue>) -> ReplyValue { .array(fields.flatMap { [.simpleString($0), $1] }) }

    private static func specification(_ search: KeyValuePairs<String, ReplyValue>, _ keys: KeyValuePairs<String, ReplyValue>) -> ReplyValue {
        map(["flags": .array([]), "begin_search": map(["spec": map(search)]), "find_keys": map(["spec": map(keys)])])
    }

    private static let first = specification(["index": .integer(1)], ["lastkey": .integer(0), "keystep": .integer(1), "limit": .integer(0)])
    private static let counted = specification(["index": .integer(2)], ["keynumidx": .integer(0), "firstkey": .integer(1), "keystep": .integer(1)])
    private static let halfAfterWord = specification(
        ["keyword": .simpleString("FROM"), "startfrom": .integer(1)], ["lastkey": .integer(-1), "keystep": .integer(1), "limit": .integer(2)])

    @discardableResult
    private func learn(_ name: String, _ flags: String, keys: [Int64] = [1, 1, 1], _ specifications: [ReplyValue] = []) -> Bool {
        let head: [ReplyValue] = [.simpleString(name), .integer(-2), .array(flags.split(separator: " ").map { .simpleString(String($0)) })]
        return catalog.learn(name, CommandDescription(.array(head + keys.map { .integer($0) } + [.array([]), .array([]), .array(specifications)])))
    }

    private func keys(_ line: String) -> [String]? {
        let call = request(line)
        return CommandKeys.all(of: call.span, in: .options, catalog.table)?.map { String(decoding: call[$0], as: UTF8.self) }
    }

    private func kind(_ name: String) -> CommandKind {
        let word = bytes(name)
        return CommandKinds(catalog).kind(of: word.span, second: Span())
    }

    private func isRepeated(_ line: String) -> Bool {
        let call = request(line)
        return CommandKinds(catalog).isRepeatable(call.span)
    }

    @Test("keys are found by their places, by a count and after a word")
    func findsKeys() {
        #expect(keys("PAIRS a 1 b 2") == nil)
        learn("pairs", "write", keys: [1, -1, 2])
        learn("unite", "write movablekeys", [Self.first, Self.counted])
        learn("follow", "readonly movablekeys", keys: [0, 0, 0], [Self.halfAfterWord])
        #expect(keys("PAIRS a 1 b 2") == ["a", "b"])
        #expect(keys("unite to 2 a b WEIGHTS 1 2") == ["to", "a", "b"])
        #expect(keys("FOLLOW COUNT 1 from a b 0 0") == ["a", "b"])
        #expect(keys("FOLLOW COUNT 1") == [])
    }

    @Test(
        "keys are never guessed", arguments: ["UNITE to 3 a b", "UNITE to -1 a", "UNITE to x a", "UNITE to", "UNITE to 9223372036854775807", "OWN a"])
    func unknownKeys(line: String) {
        learn("unite", "write movablekeys", [Self.first, Self.counted])
        learn("own", "write movablekeys", [Self.first])
        #expect(keys(line) == nil)
    }

    @Test(
        "only a quick command about keys shares a link, and only a quick read is repeated",
        arguments: [
            ("new", "write", CommandKind.plain), ("new", "readonly", .read), ("new", "write blocking", .blocking), ("new", "write admin", .unknown),
            ("new", "fast", .unknown), ("m.new", "write", .slow), ("m.new", "readonly", .slow), ("m.new", "readonly fast", .read),
        ])
    func kinds(name: String, flags: String, expected: CommandKind) {
        learn(name, flags)
        #expect(kind(name) == expected)
        #expect(isRepeated("\(name) k") == (expected == .read))
    }

    @Test("a read that moves a cursor is never repeated, whatever the server says")
    func cursor() {
        learn("ft.cursor", "readonly fast")
        #expect(kind("FT.CURSOR") == .plain)
        #expect(!isRepeated("FT.CURSOR READ books 7"))
    }

    @Test("a server changes nothing about the built-in commands, and a command that is gone is forgotten")
    func forgetting() {
        learn("get", "write", keys: [0, 0, 0])
        #expect(keys("GET k") == ["k"])
        learn("new", "write")
        #expect(!catalog.learn("new", nil))
        #expect(keys("NEW k") == nil)
    }

    @Test("descriptions that make no sense are dropped")
    func bounds() {
        for places: [Int64] in [[1, -1, 0], [-1, 1, 1], [1, .max, 1], [1, 1, .min]] { #expect(!learn("new", "write", keys: places)) }
        #expect(!learn("two words", "write"))
        #expect(!learn(String(repeating: "x", count: 100), "write"))
    }
}
