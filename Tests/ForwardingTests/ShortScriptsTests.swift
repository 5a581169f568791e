import Forwarding
import Testing

@Suite("Which scripts are short") struct ShortScriptsTests {
    private let scripts = ShortScripts(limitMicroseconds: 1000)
    private let script: ShortScripts.Name
    private let client = RequestLedger.Owner(slot: 1, generation: 1)

    init() throws { script = try #require(Self.name("return 1")) }

    private static func name(_ text: String) -> ShortScripts.Name? {
        let bytes = Array(text.utf8)
        return ShortScripts.Name(bytes.span)
    }

    private func call(_ count: Int, taking microseconds: Int, isError: Bool = false, overlapping: Int = 1) {
        for _ in 0..<count {
            for _ in 0..<overlapping { scripts.called(script, by: client, after: 0, now: 0) }
            scripts.repliesArrived(1, isError: isError, for: client, now: microseconds)
        }
    }

    @Test("eight short calls make one short; errors do not") func becomesShort() {
        call(20, taking: 10, isError: true)
        call(7, taking: 999)
        #expect(!scripts.isShort(script))
        call(1, taking: 999)
        #expect(scripts.isShort(script))
    }

    @Test("three slow calls end that, or a very slow one", arguments: [(2, 1000, true), (3, 1000, false), (1, 16_000, false)])
    func becomesSlow(count: Int, microseconds: Int, staysShort: Bool) {
        call(100, taking: 10)
        call(count, taking: microseconds)
        #expect(scripts.isShort(script) == staysShort)
    }

    @Test("calls that overlap share their time, but many do not hide a slow script", arguments: [(5000, true), (20_000, false)])
    func overlap(microseconds: Int, isShort: Bool) {
        call(10, taking: microseconds, overlapping: 100)
        #expect(scripts.isShort(script) == isShort)
    }

    @Test("the replies before a call are not taken for its own") func pipelined() {
        call(100, taking: 10)
        scripts.called(script, by: client, after: 2, now: 0)
        scripts.repliesArrived(2, isError: false, for: client, now: 10)
        scripts.repliesArrived(1, isError: false, for: client, now: 50_000)
        #expect(!scripts.isShort(script))
    }

    @Test("a first line that could break an error into two replies is never shared") func shebang() {
        #expect(Self.name(#"#!lua "flags=\r\n+OK""#) == nil && Self.name("#!lua a\rb") == nil)
        #expect(Self.name("#!lua flags=no-writes\nreturn '\\n'") != nil)
    }
}
