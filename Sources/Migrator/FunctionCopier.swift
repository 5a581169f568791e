import Migration
import RESP

/// Keeps the source's function libraries loaded at every master of the target.
struct FunctionCopier {
    let source: Source
    let target: Target
    let records: RunRecords
    private(set) var copied: [String: [UInt8]] = [:]

    func requireNoNamesakes() throws {
        let names = Set(try Self.libraries(at: source.link).keys)
        let namesakes = try target.masters.flatMap { master in try names.intersection(Self.libraries(at: master).keys).map { (master, $0) } }
        guard let (master, name) = namesakes.first else { return }
        throw Obstacle("\(master.title) is not empty: it has a function library \(name), as the source has; remove it by FUNCTION DELETE")
    }

    mutating func copy() throws {
        let current = try Self.libraries(at: source.link)
        if target.placement.isStandalone, let name = current.keys.min() {
            throw Obstacle(
                "the source has the function library \(name), and a standalone route runs no functions; remove it, or leave standalone out")
        }
        let changed = current.filter { copied[$0.key] != $0.value }
        for master in target.masters {
            for (name, code) in copied where current[name] != code { try master.call("FUNCTION", "DELETE", name) }
        }
        try records.note(changed.map { CopyLedger.Line(library: $0.key, code: $0.value) })
        for master in target.masters {
            for (name, code) in changed {
                master.queue([Array("FUNCTION".utf8), Array("LOAD".utf8), code])
                if let text = try master.receive().errorText { throw Obstacle("\(master.title) refuses the function library \(name): \(text)") }
            }
        }
        copied = current
    }

    /// Returns the applications' libraries with their code.
    static func libraries(at link: ServerLink) throws -> [String: [UInt8]] {
        // A ledger can be large, so no code is asked for that is not needed.
        let names = try link.call("FUNCTION", "LIST").items.compactMap { $0["library_name"].text }.filter { !$0.hasPrefix(MoveRecord.libraryPrefix) }
        var libraries: [String: [UInt8]] = [:]
        for reply in try link.attempt(all: names.map { ["FUNCTION", "LIST", "LIBRARYNAME", $0, "WITHCODE"] }) {
            if let text = reply.errorText { throw Obstacle("\(link.title) refuses FUNCTION LIST: \(text)") }
            for library in reply.items { libraries[library["library_name"].text ?? ""] = library["library_code"].argument }
        }
        return libraries
    }
}
