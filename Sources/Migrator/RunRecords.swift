import Bytes
import Migration
import RESP

/// The record and the ledger of one move at the masters of its target.
final class RunRecords {
    let record: MoveRecord
    private let masters: [ServerLink]
    private let keeper: ServerLink
    private let subject: SourceStamp.Subject?
    private var page: CopyLedger.Page

    /// - Parameter processID: that of the source; nil if nobody tells it.
    init(_ record: MoveRecord, at target: Target, processID: String?) {
        self.record = record
        masters = target.masters
        keeper = target.keyOwners[0]
        subject = processID.map { .init(processID: $0, target.placement) }
        page = CopyLedger.Page(record)
    }

    /// Returns the record that counts at each master.
    func read() throws -> [MoveRecord.Entry?] { try masters.map { try entries(at: $0).first } }

    /// Returns the records under all names and at all masters.
    func readAll() throws -> [MoveRecord.Entry] { try masters.flatMap(entries) }

    func write(_ state: MoveRecord.State, _ stamp: SourceStamp?) throws {
        for master in masters { try master.call(record.update(to: state, stamp)) }
    }

    /// Adds to the ledger. That comes before the writes that it is about, so that it lacks none wherever the run dies.
    func note(_ lines: [CopyLedger.Line]) throws {
        guard !lines.isEmpty else { return }
        keeper.queue(page.add(lines))
        if let text = try keeper.receive().errorText { throw Obstacle("\(keeper.title) refuses FUNCTION LOAD: \(text)") }
    }

    func readLedger(afterEachPage: () throws -> Void) throws -> CopyLedger {
        var ledger = CopyLedger()
        for (master, name) in try ledgerPages() {
            for library in try master.call("FUNCTION", "LIST", "LIBRARYNAME", name, "WITHCODE").items {
                ledger.read(page: library["library_code"].argument)
            }
            try afterEachPage()
        }
        return ledger
    }

    func removeLedger() throws { for (master, name) in try ledgerPages() { try master.call("FUNCTION", "DELETE", name) } }

    func removeAll() throws {
        try removeLedger()
        for master in masters {
            for entry in try entries(at: master) { try master.call(entry.record.removal) }
        }
    }

    /// Returns how many instances watch this move and have not moved yet.
    func followerCount() throws -> Int { try masters[0].otherClients(named: [record.followerName] + (subject.map { [$0.followerName] } ?? [])).count }

    /// Returns how many instances have their clients at the target.
    func arrivalCount() throws -> Int { try masters[0].otherClients(named: names().map(\.arrivalName)).count }

    private func entries(at master: ServerLink) throws -> [MoveRecord.Entry] { record.entries(in: try master.call(MoveRecord.query), about: subject) }

    /// Returns the record under each name that it has.
    private func names() throws -> [MoveRecord] { try ([record] + readAll().map(\.record)).distinct }

    private func ledgerPages() throws -> [(master: ServerLink, name: String)] {
        let names = try names()
        return try masters.flatMap { master in
            let libraries = try master.call("FUNCTION", "LIST")
            return names.flatMap { CopyLedger.pages(of: $0, in: libraries) }.map { (master, $0) }
        }
    }
}
