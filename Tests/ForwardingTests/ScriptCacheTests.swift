import Forwarding
import RESP
import Testing

@Suite("Script cache for the next master") struct ScriptCacheTests {
    private func event(_ line: String) -> ScriptEvent? {
        let input = request(line)
        var scanner = RequestScanner()
        guard case .complete(let frame) = scanner.scan(input.span, limits: RESPLimits()) else { return nil }
        let span = input.span
        return ScriptEvent(CommandKinds.standard.kind(of: span.extracting(frame.name), second: span.extracting(frame.second)), span)
    }

    @Test("requests that load a script are recognised, and so is the one that removes all")
    func events() {
        #expect(event("EVAL body 1 k") == .evaluated(bytes("body")))
        #expect(event("eval_ro body 0") == .evaluated(bytes("body")))
        #expect(event("SCRIPT LOAD body") == .loaded(bytes("body")))
        #expect(event("SCRIPT FLUSH ASYNC") == .flushed)
        for line in ["EVALSHA x 0", "SCRIPT LOAD", "EVAL", "SCRIPT KILL", "SCRIPT EXISTS x", "FCALL f 0", "GET k"] {
            #expect(event(line) == nil, "\(line)")
        }
    }

    @Test("a script is added only once")
    func news() {
        var cache = ScriptCache(bytesMax: 10_000)
        let isNew1 = cache.insert(bytes("a"))
        #expect(isNew1)
        let isNew2 = cache.insert(bytes("a"))
        #expect(!isNew2)
        let isNew3 = cache.insert(bytes("b"))
        #expect(isNew3)
        #expect(cache.scripts.count == 2)
        cache.removeAll()
        #expect(cache.isEmpty)
        let isNew4 = cache.insert(bytes("a"))
        #expect(isNew4)
    }

    @Test("all scripts are loaded with one batch of requests, each of them once")
    func loads() {
        var known = KnownScripts(bytesMax: 10_000)
        for event in [ScriptEvent.evaluated(bytes("a")), .evaluated(bytes("b")), .loaded(bytes("a")), .evaluated(bytes("a"))] { known.note(event) }
        #expect(known.requests.bytes == requests("SCRIPT LOAD a", "SCRIPT LOAD b"))
        #expect(known.requests.count == 2)
        known.note(.flushed)
        #expect(known.isEmpty)
    }

    @Test("scripts that are made up for one EVAL do not displace a loaded one")
    func loadedScriptStays() {
        var known = KnownScripts(bytesMax: 20_000)
        known.note(.loaded(bytes("in use")))
        for index in 0..<10_000 { known.note(.evaluated(bytes("made up \(index)"))) }
        #expect(known.all.contains(.loaded(bytes("in use"))))
        #expect(known.all.count < 300)
    }

    @Test("memory is limited, and scripts in use are kept when others come and go")
    func bounded() {
        var cache = ScriptCache(bytesMax: 20_000)
        for index in 0..<10_000 {
            _ = cache.insert(bytes("in use"))
            _ = cache.insert(bytes("made up \(index)"))
            #expect(cache.scripts.contains(bytes("in use")))
            #expect(cache.scripts.count < 300)
        }
        let isNew5 = cache.insert(Array(repeating: 0, count: 15_000))
        #expect(!isNew5)
        var none = ScriptCache(bytesMax: 0)
        let isNew6 = none.insert(bytes("a"))
        #expect(!isNew6)
        #expect(none.isEmpty)
    }
}
