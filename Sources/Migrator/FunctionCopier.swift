import Migration
import RESP

/// Keeps the source's function libraries loaded at every master of the target.
struct FunctionCopier {
    private let source: Source
    private let target: Target
    private var copied: [String: [UInt8]] = [:]

    init(from source: Source, to target: Target) {
        self.source = source
        self.target = target
    }

    func requireNoNamesakes() throws {
        guard let (master, name) = try namesakes().first else { return }
        throw Obstacle("\(master.title) is not empty: it has a function library \(name), as the source has; remove it by FUNCTION DELETE")
    }

    func removeCopies() throws { for (master, name) in try namesakes() { try master.call("FUNCTION", "DELETE", name) } }

    mutating func copy() throws {
        let current = try Self.libraries(at: source.link)
        if target.placement.isStandalone, let name = current.keys.min() {
            throw Obstacle(
                "the source has the function library \(name), and a standalone route runs no functions; remove it, or leave standalone out")
        }
        for master in target.masters {
            for (name, code) in copied where current[name] != code { try master.call("FUNCTION", "DELETE", name) }
            for (name, code) in current where copied[name] != code {
                master.queue([Array("FUNCTION".utf8), Array("LOAD".utf8), code])
                if let text = try master.receive().errorText { throw Obstacle("\(master.title) refuses the function library \(name): \(text)") }
            }
        }
        copied = current
    }

    private func namesakes() throws -> [(master: ServerLink, name: String)] {
        let names = Set(try Self.libraries(at: source.link).keys)
        return try target.masters.flatMap { master in try names.intersection(Self.libraries(at: master).keys).map { (master, $0) } }
    }

    private static func libraries(at link: ServerLink) throws -> [String: [UInt8]] {
        var libraries: [String: [UInt8]] = [:]
        for library in try link.call("FUNCTION", "LIST", "WITHCODE").items {
            guard let name = library["library_name"].text, !name.hasPrefix(MoveRecord.libraryPrefix) else { continue }
            libraries[name] = library["library_code"].argument
        }
        return libraries
    }
}
