import RESP

/// The scripts that clients sent to a master, to be loaded into the next one. Otherwise EVALSHA would fail there, because a new
/// master has none of them. Functions are replicated, so they need no such care.
///
/// Some programs generate a script for each EVAL. These must not displace one that an application has loaded once and relies on.
public struct KnownScripts: Sendable {
    private var loaded: ScriptCache
    private var evaluated: ScriptCache

    /// - Parameter bytesMax: for each of the two kinds; 0 to keep none.
    public init(bytesMax: Int) {
        loaded = ScriptCache(bytesMax: bytesMax)
        evaluated = ScriptCache(bytesMax: bytesMax)
    }

    public var isEmpty: Bool { loaded.isEmpty && evaluated.isEmpty }

    /// One event for each script.
    public var all: [ScriptEvent] {
        loaded.scripts.map(ScriptEvent.loaded) + evaluated.scripts.filter { !loaded.contains($0) }.map(ScriptEvent.evaluated)
    }

    /// Follows a change to the server's scripts. Returns whether it is new.
    @discardableResult public mutating func note(_ event: ScriptEvent) -> Bool {
        switch event {
        case .loaded(let script): return loaded.insert(script)
        case .evaluated(let script): return loaded.contains(script) ? loaded.insert(script) : evaluated.insert(script)
        case .flushed:
            let hadScripts: Bool = !isEmpty
            loaded.removeAll()
            evaluated.removeAll()
            return hadScripts
        }
    }

    /// The requests that load all scripts, and their number.
    public var requests: (bytes: [UInt8], count: Int) {
        let scripts: [[UInt8]] = all.compactMap(\.script)
        return (scripts.flatMap { CommandWriter.encode([Array("SCRIPT".utf8), Array("LOAD".utf8), $0]) }, scripts.count)
    }
}
