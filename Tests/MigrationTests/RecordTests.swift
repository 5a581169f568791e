import RESP
import Testing

@testable import Migration

@Suite("Records of a migration") struct RecordTests {
    private static let record = MoveRecord(identity: "a")
    private static let placement = KeyPlacement(hashTag: "", isStandalone: false)

    private static func stamp(process: String = "p", history: String = "h", changeCount: Int = 5, hasKeys: Bool = true) -> SourceStamp {
        SourceStamp(.init(processID: process, placement), replicationID: history, changeCount: changeCount, hasKeys: hasKeys)
    }

    private static func verdict(
        _ source: MoveEvidence.Source, _ states: [MoveRecord.State?], stamp: SourceStamp? = stamp(), _ change: (inout MoveEvidence) -> Void = { _ in }
    ) -> MoveVerdict {
        var evidence = MoveEvidence(
            source: source, records: states.map { state in state.map { MoveRecord.Entry(record: record, state: $0, stamp: stamp) } })
        change(&evidence)
        return MoveVerdict(evidence)
    }

    /// Returns what FUNCTION LIST shows after `command`.
    private static func library(loadedBy command: [String]) -> ReplyValue {
        let quoted = command[3].split(separator: "'")
        let name = command[3].split(separator: "\n")[0].dropFirst("#!lua name=".count)
        return ["library_name", "\(name)", "functions", [["name", "\(quoted[1])", "description", "\(quoted[3])"]]]
    }

    @Test("one record proves the move, but only all masters together deny it or vouch for the copy")
    func severalMasters() {
        #expect(Self.verdict(.absent, [nil, .moved]) { $0.haveAllAnswered = false } == .target)
        #expect(Self.verdict(.absent, [nil]) { $0.haveAllAnswered = false } == .unknown)
        #expect(Self.verdict(.serving(nil), [.complete]) == .source)
        #expect(Self.verdict(.fenced(nil), [.complete, .copying]) == .nowhere)
    }

    @Test("a record leads no client to an emptied target", arguments: [stamp(), nil])
    func emptiedTarget(recorded: SourceStamp?) {
        let restarted = Self.stamp(process: "other")
        #expect(Self.verdict(.unknown, [.moved], stamp: recorded) == .unknown)
        #expect(Self.verdict(.serving(restarted), [.moved], stamp: recorded) == .unknownUntilSearched)
        #expect(Self.verdict(.serving(restarted), [.moved], stamp: recorded) { $0.targetHasKeys = false } == .sourceDespiteRecord)
        #expect(Self.verdict(.fenced(restarted), [.complete], stamp: recorded) { $0.targetHasKeys = false } == .nowhere)
        #expect(Self.verdict(.fenced(restarted), [.complete], stamp: recorded) { $0.targetHasKeys = true } == .targetOnceRecorded)
    }

    @Test("a source that loses its fence by a restart gets no client back", arguments: [stamp(), nil])
    func lostFence(recorded: SourceStamp?) {
        #expect(Self.verdict(.serving(Self.stamp(process: "other")), [.moved], stamp: recorded) { $0.targetHasKeys = true } == .target)
        #expect(Self.verdict(.serving(Self.stamp(process: "other", hasKeys: false)), [.moved], stamp: recorded) == .target)
    }

    @Test("a lifted fence voids the record, also when a later move has fenced the source again")
    func liftedFence() {
        let lifted = Self.stamp(history: "next")
        #expect(Self.verdict(.serving(lifted), [.moved]) == .sourceDespiteRecord)
        #expect(Self.verdict(.fenced(lifted), [.moved]) == .nowhere)
        #expect(Self.verdict(.fenced(lifted), [.complete]) == .nowhere)
        #expect(Self.verdict(.absent, [.moved]) { $0.hasSourceOutlivedRecord = true } == .sourceDespiteRecord)
        #expect(Self.verdict(.fenced(Self.stamp()), [.moved]) { $0.hasSourceOutlivedRecord = true } == .target)
    }

    @Test("a copy is not complete if the source was written to after it")
    func otherFence() {
        #expect(Self.verdict(.fenced(Self.stamp(changeCount: 6)), [.complete]) == .nowhere)
        #expect(Self.verdict(.fenced(Self.stamp(changeCount: 0)), [.complete]) { $0.targetHasKeys = true } == .targetOnceRecorded)
    }

    @Test("a source without keys moves without a search")
    func emptySource() { #expect(Self.verdict(.fenced(nil), [.complete], stamp: Self.stamp(hasKeys: false)) == .targetOnceRecorded) }

    @Test("the records of 0.4.0 keep their names and are read", arguments: MoveRecord.State.allCases)
    func formerRelease(state: MoveRecord.State) {
        let name = "mastergate_move_af63dc4c8601ec8c"
        let reply: ReplyValue = [["library_name", "\(name)", "engine", "LUA", "functions", [["name", "\(name)_\(state)", "description", .null]]]]
        #expect(Self.record.entries(in: reply, about: Self.stamp().subject) == [MoveRecord.Entry(record: Self.record, state: state, stamp: nil)])
        #expect(Self.library(loadedBy: Self.record.update(to: state, Self.stamp()))["functions"].items[0]["name"] == "\(name)_\(state)")
    }

    @Test("a record about the same process counts under any name, and before one with the same name")
    func spelling() {
        let alias = MoveRecord(identity: "b")
        let earlier = Self.stamp(process: "earlier")
        let commands = [Self.record.update(to: .moved, earlier), alias.update(to: .copying, Self.stamp())]
        let reply = ReplyValue.array(commands.map(Self.library))
        let own = MoveRecord.Entry(record: Self.record, state: .moved, stamp: earlier)
        #expect(
            Self.record.entries(in: reply, about: Self.stamp().subject) == [
                MoveRecord.Entry(record: alias, state: .copying, stamp: Self.stamp()), own,
            ])
        #expect(Self.record.entries(in: reply, about: .init(processID: "p", KeyPlacement(hashTag: "t", isStandalone: false))) == [own])
    }

    @Test("the ledger vouches for what was noted last, across its pages")
    func ledger() {
        func line(_ key: String, _ dump: [UInt8], in database: Int = 0) -> CopyLedger.Line {
            CopyLedger.Line(key: Array(key.utf8), in: database, dump: dump[...], expiry: 0)
        }
        let names = ["text", "set", "changed"].map { CopyLedger.Line(key: Array($0.utf8), in: 0) }
        let values = [line("text", [0, 1, 2]), line("set", [2, 1, 2]), line("changed", [0, 1])]
        let filler = (0..<4000).map { CopyLedger.Line(key: Array("\($0)".utf8), in: 0) }
        var page = CopyLedger.Page(Self.record)
        var ledger = CopyLedger()
        for lines in [names + filler, values + [names[2]]] { ledger.read(page: page.add(lines)[3]) }

        #expect(filler.allSatisfy(ledger.vouches))
        #expect([line("text", [0, 1, 2]), line("set", [2, 2, 1]), line("changed", [0, 9])].allSatisfy(ledger.vouches))
        #expect(
            ![line("text", [0, 2, 1]), line("set", [2, 1, 3]), line("text", [0, 1, 2], in: 1), line("new", [0])].contains(where: ledger.vouches))
        let libraries = ReplyValue.array([10, 9].map { ["library_name", "\(Self.record.ledgerPrefix)\($0)"] })
        #expect(CopyLedger.pages(of: Self.record, in: libraries).map { $0.suffix(2) } == ["_9", "10"])
    }
}
