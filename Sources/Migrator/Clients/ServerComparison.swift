import Migration
import RESP
import Servers

/// Compares what clients use at the source with what the target offers: databases, key events, and the commands of modules and versions.
struct ServerComparison {
    /// A run sends these to any server that has them.
    private static let ownCommands: [String] = ["hpexpiretime", "spexpiretime"]
    private static let eventSetting = "notify-keyspace-events"

    private let source: Source
    private let target: Target
    /// Those that clients have run since the source's start.
    let commands: [DataCommand]
    private let usedNames: Set<String>

    init(_ source: Source, _ target: Target) throws {
        self.source = source
        self.target = target
        // Statistics can be reset, and every application reads and writes.
        let names = Set(try source.link.information("commandstats").usedCommands + ["get", "set"]).subtracting(Self.ownCommands)
        usedNames = names
        commands = try source.link.attempt(["COMMAND", "INFO"] + names.sorted()).items.compactMap(DataCommand.init)
    }

    func concerns(about clients: ConnectedClients) throws -> [ClientConcern] {
        let databases = try clients.databases.sorted().compactMap { database in
            try target.lack(ofDatabase: database).map {
                ClientConcern(.databases, "clients use database \(database), which \(target.title) lacks (\($0)); change them\(target.databaseCure)")
            }
        }
        // The masters of a cluster are mostly alike, so the first one with a lack stands for all.
        return try databases + routeLimits
            + [keyEvents, modules, searchIndexes].compactMap { compare in try target.masters.compactMap(compare).first }
    }

    /// What Mastergate refuses on the way to the target.
    private var routeLimits: [ClientConcern] {
        if target.placement.isStandalone {
            let refused = ["fcall", "fcall_ro", "swapdb"].filter(usedNames.contains).joined(separator: ", ").uppercased()
            return refused.isEmpty ? [] : [ClientConcern(.modules, "clients have run \(refused), which a standalone route refuses; change them")]
        }
        let names = commands.filter(\.needsOneSlot).map(\.name) + ["multi"].filter(usedNames.contains)
        guard target.layout != nil, target.placement.hashTag.isEmpty, !names.isEmpty else { return [] }
        // No server tells which keys they had.
        let text = "clients have run \(names.joined(separator: ", ").uppercased()), which get CROSSSLOT if their keys are in different slots"
        return [ClientConcern(.modules, "\(text); unless those share a hash tag, give moves_to a hash_tag", stopsCutover: false)]
    }

    private func keyEvents(at master: ServerLink) throws -> ClientConcern? {
        let wanted = try source.link.attempt(["CONFIG", "GET", Self.eventSetting])[Self.eventSetting].text ?? ""
        guard KeyEventClasses(wanted).arePublished else { return nil }
        let reply = try master.attempt(["CONFIG", "GET", Self.eventSetting])
        let offered = reply[Self.eventSetting].text ?? ""
        guard !KeyEventClasses(wanted).areCovered(by: KeyEventClasses(offered)) else { return nil }
        // A server does not list the patterns of its subscribers, so any pattern counts.
        let subscriptions = try source.link.attempt(all: [["PUBSUB", "CHANNELS", "__key*"], ["PUBSUB", "NUMPAT"]])
        let isUsed = subscriptions != [.array([]), .integer(0)]
        let offer = reply.errorText.map { "does not tell its own (\($0))" } ?? "has \"\(offered)\""
        let text = "the source publishes key events by \(Self.eventSetting) \(wanted), and \(master.title) \(offer)"
        return ClientConcern(.keyEvents, "\(text); \(isUsed ? "set that at every server there" : "no client subscribes now")", stopsCutover: isUsed)
    }

    private func modules(at master: ServerLink) throws -> ClientConcern? {
        let absent = try Self.modules(at: source.link).subtracting(Self.modules(at: master)).sorted().joined(separator: ", ")
        let reply = try master.attempt(["COMMAND", "INFO"] + commands.map(\.name))
        if let text = reply.errorText {
            return ClientConcern(.modules, "\(master.title) does not tell its commands (\(text)); allow COMMAND INFO", stopsCutover: !absent.isEmpty)
        }
        let unknown = zip(commands, reply.items).filter { $1 == .null }.map { $0.0.name.uppercased() }.joined(separator: ", ")
        guard !unknown.isEmpty else {
            let text = "\(master.title) lacks the source's modules \(absent); no client has run their commands"
            return absent.isEmpty ? nil : ClientConcern(.modules, text, stopsCutover: false)
        }
        let cure = absent.isEmpty ? "use a server of the source's kind and version" : "load the modules \(absent) there"
        return ClientConcern(.modules, "clients have run \(unknown), which \(master.title) does not know; \(cure)")
    }

    /// An index is no key, so it is not copied.
    private func searchIndexes(at master: ServerLink) throws -> ClientConcern? {
        let indexes = { (link: ServerLink) in Set(try link.attempt(["FT._LIST"]).items.compactMap(\.text)) }
        guard commands.contains(where: { $0.name.lowercased().hasPrefix("ft.") }),
            let name = try indexes(source.link).subtracting(indexes(master)).min()
        else { return nil }
        return ClientConcern(.modules, "\(master.title) lacks the search index \(name); create it there by FT.CREATE")
    }

    /// Those that are built into the server have no file, and are left out.
    private static func modules(at link: ServerLink) throws -> Set<String> {
        let loaded = try link.attempt(["MODULE", "LIST"]).items.filter { $0["path"].text?.contains { $0 == "/" || $0 == "." } == true }
        return Set(loaded.compactMap { $0["name"].text })
    }
}
