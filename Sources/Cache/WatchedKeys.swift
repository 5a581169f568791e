import RESP

/// The keys of all caches of a loop, and which of them a request may change.
public final class WatchedKeys: Sendable {
    /// What a command does to remembered replies.
    private enum Effect {
        case none
        case opensTransaction
        /// It writes to its first argument, to arguments at fixed positions, or to those that only the command itself knows.
        case firstKey, fixedKeys, movableKeys
        case anyKey
    }

    /// For each place in the table of commands.
    private static let allEffects: [Effect] = {
        // A script may write to other keys than those that it was called with. The others may take a user's right to a key away.
        let unbounded: Set = ["eval", "evalsha", "fcall", "debug", "acl|setuser", "acl|deluser", "acl|load", "acl|setrole", "config|set"]
        var effects = [Effect](repeating: .none, count: CommandTable.standard.placeCount)
        CommandTable.standard.forEachRow { name, place in
            let traits = CommandTable.standard[place]
            effects[place] =
                switch name {
                case "multi": .opensTransaction
                case _ where unbounded.contains(name): .anyKey
                case _ where !traits.flags.contains(.write): .none
                case _ where traits.flags.contains(.movableKeys) || traits.firstKey == 0: .movableKeys
                default: traits.firstKey == 1 && traits.lastKey == 1 ? .firstKey : .fixedKeys
                }
        }
        return effects
    }()

    private let effects = allEffects
    private let patterns: KeyPatterns
    private let isStrict: Bool
    /// The same for the same keys, within one process.
    let fingerprint: Int

    /// Returns nil without caches.
    public init?(_ caches: [CachedKeys]) {
        guard !caches.isEmpty else { return nil }
        patterns = KeyPatterns(caches.map(\.patterns))
        isStrict = caches.contains(where: \.isStrict)
        var hasher = Hasher()
        hasher.combine(patterns)
        hasher.combine(isStrict)
        fingerprint = hasher.finalize()
    }

    public func isSame(as other: WatchedKeys?) -> Bool { fingerprint == other?.fingerprint }

    /// Calls `touched` with each of the keys that whole or partial `requests` may change. In strict mode, it counts as changed already.
    ///
    /// The second argument is the index of the request whose reply tells of the change; `.max` for the last one.
    @inline(__always) public func sent(_ requests: Span<UInt8>, _ versions: KeyVersions, touched: (TouchedKey, _ request: Int) -> Void) {
        var (start, index, isInTransaction) = (0, 0, false)
        func touch(_ key: TouchedKey) {
            if isStrict { versions.changed(key) }
            touched(key, isInTransaction ? .max : index)
        }
        while start < requests.count {
            let rest = requests.extracting(start..<requests.count)
            // The key may be in the other part.
            guard let frame = RequestScanner.wholeRequest(rest, limits: .checkedBefore) else { return touch(.any) }
            let request = rest.extracting(0..<frame.byteCount)
            let place = CommandTable.standard.place(of: request.extracting(frame.name), second: request.extracting(frame.second))
            switch place.map({ effects[$0] }) ?? .anyKey {
            case .none: break
            case .opensTransaction: isInTransaction = true
            case .firstKey: if let key = watched(request.extracting(frame.second)) { touch(key) }
            case .fixedKeys: forFixedKeys(of: request, place.map { CommandTable.standard[$0] } ?? .unknown, touch)
            case .movableKeys: forMovableKeys(of: request, touch)
            case .anyKey: touch(.any)
            }
            (start, index) = (start &+ frame.byteCount, index &+ 1)
        }
    }

    @inline(__always) private func watched(_ key: Span<UInt8>) -> TouchedKey? { patterns.covers(key) ? .at(KeyVersions.place(of: key)) : nil }

    private func forFixedKeys(of request: Span<UInt8>, _ traits: CommandTraits, _ touch: (TouchedKey) -> Void) {
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: request) else { return touch(.any) }
        for index in 0..<min(count, max(0, (traits.lastKey < 0 ? count + traits.lastKey : traits.lastKey) + 1)) {
            guard let argument = reader.nextBulkString(in: request) else { return touch(.any) }
            guard index >= traits.firstKey, (index - traits.firstKey).isMultiple(of: max(1, traits.keyStep)) else { continue }
            if let key = watched(request.extracting(argument)) { touch(key) }
        }
    }

    private func forMovableKeys(of request: Span<UInt8>, _ touch: (TouchedKey) -> Void) {
        guard let arguments = CommandKeys.all(of: request, in: .options), !arguments.isEmpty else { return touch(.any) }
        for argument in arguments { if let key = watched(request.extracting(argument)) { touch(key) } }
    }
}
