/// The commands of Redis and Valkey by name, with subcommands as `container|subcommand`. A lookup allocates nothing.
///
/// Open addressing in one flat array. Names are compared in full, so an unknown name is never mistaken for a known one.
public struct CommandTable: Sendable {
    public static let standard = CommandTable(rows: rows)

    private struct Slot: Sendable {
        /// Nil for an empty slot.
        var name: FoldedName?
        var traits = CommandTraits.unknown
        var hasSubcommands = false
        var isSubcommand = false
    }

    private var slots: [Slot]
    private var names: [Int: String] = [:]
    /// For learned commands whose keys move.
    private(set) var specifications: [Int: [KeySpecification]] = [:]
    private let mask: Int

    init(rows: StaticString) {
        let capacity = 2048
        slots = Array(repeating: Slot(), count: capacity)
        mask = capacity - 1
        for row in rows.description.split(separator: "\n") { insert(row) }
    }

    /// Upper bound of the places that ``place(of:second:)`` returns.
    public var placeCount: Int { slots.count }

    /// Returns the place of a command's row, for tables that run parallel to this one; nil for an unknown command. For a
    /// container command it is the row of the subcommand `second`, or the container's own if that is unknown.
    @inline(__always) public func place(of name: Span<UInt8>, second: Span<UInt8>) -> Int? {
        // The table's spelling `config|set` is not the name of a Redis command.
        guard let slot = name.count < 8 ? find(FoldedName(name)) : find(name, second: nil), !slots[slot].isSubcommand else { return nil }
        guard slots[slot].hasSubcommands, second.count > 0, let inner = find(name, second: second) else { return slot }
        return inner
    }

    /// Returns whether the row at `place` is a container. ``place(of:second:)`` returns it for an unknown subcommand.
    public func isContainer(_ place: Int) -> Bool { slots[place].hasSubcommands }

    /// Returns whether the command `name` has subcommands.
    public func isContainer(_ name: Span<UInt8>) -> Bool {
        guard let slot = find(name, second: nil), !slots[slot].isSubcommand else { return false }
        return slots[slot].hasSubcommands
    }

    /// Returns the name of the row at `place`, as ``forEachRow(_:)`` gives it.
    public func name(at place: Int) -> String? { names[place] }

    /// The traits of the row at `place`.
    public subscript(place: Int) -> CommandTraits { slots[place].traits }

    /// Calls `body` with the name and place of each row. Names are in lower case, subcommands as `container|subcommand`.
    public func forEachRow(_ body: (String, Int) -> Void) {
        for (place, name) in names.sorted(by: { $0.key < $1.key }) { body(name, place) }
    }

    /// Number of rows, including subcommands.
    public var count: Int { names.count }

    /// Returns the traits of the command `name`, or of its subcommand `second` if it has one of that name;
    /// ``CommandTraits/unknown`` for an unknown command.
    public func traits(of name: Span<UInt8>, second: Span<UInt8>) -> CommandTraits {
        place(of: name, second: second).map { slots[$0].traits } ?? .unknown
    }

    private mutating func insert(_ row: Substring) {
        let fields = row.split(separator: " ")
        guard fields.count == 8, let arity = Int(fields[1]), let first = Int(fields[3]), let last = Int(fields[4]),
            let step = Int(fields[5])
        else { preconditionFailure("Cannot read the row '\(row)' of the command table") }
        let flags = CommandFlags(fields[2].compactMap { CommandFlags.byLetter[$0] })
        let traits = CommandTraits(
            arity: arity, flags: flags, firstKey: first, lastKey: last, keyStep: step, isKnown: true,
            distribution: CommandDistribution(request: fields[6], response: fields[7]))
        // The rows are sorted, so a container precedes its subcommands.
        guard insert(String(fields[0]), traits) != nil else { preconditionFailure("Cannot keep a name as long as '\(fields[0])'") }
    }

    /// Adds what a server has described. Returns false if its name cannot be kept, or the table is full.
    mutating func add(_ name: String, _ description: CommandDescription) -> Bool {
        let bytes = Array(name.utf8)
        // What is built in about Redis's own commands is more than any version says of them.
        if find(bytes.span, second: nil).map({ slots[$0].traits.flags.contains(.module) }) != false {
            guard bytes.allSatisfy({ (0x21...0x7E).contains($0) }), let place = insert(name, description.traits) else { return false }
            specifications[place] = description.specifications
        }
        return description.subcommands.sorted { $0.key < $1.key }.allSatisfy { add("\(name)|\($0.key)", $0.value) }
    }

    /// Returns the place of the row; nil if there is no room for it.
    private mutating func insert(_ text: String, _ traits: CommandTraits) -> Int? {
        let name = Array(text.utf8)
        guard let folded = FoldedName(name.span), names.count < slots.count * 3 / 4 else { return nil }
        var index = folded.hash & mask
        while let other = slots[index].name, other != folded { index = (index + 1) & mask }
        (slots[index].name, slots[index].traits, names[index]) = (folded, traits, text)
        if let bar = name.firstIndex(of: UInt8(ascii: "|")) {
            slots[index].isSubcommand = true
            if let container = find(name.span.extracting(0..<bar), second: nil) { slots[container].hasSubcommands = true }
        }
        return index
    }

    private func find(_ name: Span<UInt8>, second: Span<UInt8>?) -> Int? { find(FoldedName(name, second: second)) }

    @inline(__always) private func find(_ folded: FoldedName?) -> Int? {
        guard let folded else { return nil }
        var index = folded.hash & mask
        while let other = slots[index].name {
            if other == folded { return index }
            index = (index &+ 1) & mask
        }
        return nil
    }
}
