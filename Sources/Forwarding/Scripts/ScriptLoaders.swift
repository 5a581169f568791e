/// Chooses the client's user that loads the scripts into a master, while the proxy has no login of its own.
///
/// The first user that may call a script is tried. If the server refuses that user, the next one takes its place.
public struct ScriptLoaders {
    /// The identity to try; nil until a client needs the scripts.
    public private(set) var current: Int?
    private var refused: Set<Int> = []

    public init() {}

    /// Notes a user that may call a script next. Returns false if that user cannot load scripts, and so need not wait for them.
    public mutating func offer(_ identity: Int) -> Bool {
        guard identity > 0, !refused.contains(identity) else { return false }
        current = current ?? identity
        return true
    }

    public mutating func wasRefused(_ identity: Int) {
        refused.insert(identity)
        if current == identity { current = nil }
    }

    public mutating func forget(_ identity: Int) {
        refused.remove(identity)
        if current == identity { current = nil }
    }

    /// Another server may give the users other rights.
    public mutating func forgetRefusals() { refused = [] }
}
