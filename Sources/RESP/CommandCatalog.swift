import Bytes

/// The commands that one loop knows: those of the built-in table, and those that servers have described.
///
/// A name means the same in every pool, because a command's keys must be known before its pool is.
public final class CommandCatalog {
    /// The built-in rows keep their places in it.
    public private(set) var table = CommandTable.standard
    private var descriptions: [String: CommandDescription] = [:]
    /// Changes with ``table``.
    public private(set) var version = 0

    /// The containers whose subcommands have keys.
    private static let containersWithKeys: Set = ["bless", "memory", "object", "xgroup", "xinfo"]
    /// No server has a command with a longer name.
    private static let nameBytesMax = 128

    public init() {}

    /// Returns the name under which a server should be asked about the command at `place`; nil if the table says enough.
    ///
    /// Some modules name other keys in other versions, so their built-in rows serve only until a server has answered.
    @inline(__always) public func question(about name: Span<UInt8>, at place: Int?) -> String? {
        if let place, !table.isContainer(place), !table[place].flags.contains(.module) || table[place].firstKey > 0 { return nil }
        guard name.count <= Self.nameBytesMax else { return nil }
        let text = String(decoding: [UInt8](name).map(ASCII.lowercased), as: UTF8.self)
        // COMMAND INFO describes `config|get`, but no server runs a command of that name.
        guard descriptions[text] == nil, !text.utf8.contains(UInt8(ascii: "|")) else { return nil }
        if let place, table.isContainer(place), !Self.containersWithKeys.contains(text) { return nil }
        return text
    }

    /// Notes what a server says of the command `name`; nil if it has none. Returns whether the table has the command now.
    @discardableResult
    public func learn(_ name: String, _ description: CommandDescription?) -> Bool {
        if descriptions[name] != description {
            descriptions[name] = description
            table = CommandTable.standard
            for (name, description) in descriptions.sorted(by: { $0.key < $1.key }) where !table.add(name, description) { descriptions[name] = nil }
            version += 1
        }
        return descriptions[name] != nil
    }
}
