import RESP

/// CLIENT REPLY: which of a client's next commands get no reply.
///
/// Source: https://redis.io/docs/latest/commands/client-reply/
public enum Silence {
    case none, nextCommand, all

    /// Notes any other command than a valid CLIENT REPLY. Returns whether its reply is left out.
    public mutating func swallowsNext() -> Bool {
        defer { if self == .nextCommand { self = .none } }
        return self != .none
    }

    /// Returns the state after a CLIENT REPLY, which is answered only if that is ``none``; nil if Redis refuses the arguments.
    public func after(_ arguments: [[UInt8]]) -> Silence? {
        guard arguments.count == 3 else { return nil }
        if CommandWord.equals(arguments[2], "ON") { return Silence.none }
        if CommandWord.equals(arguments[2], "OFF") { return .all }
        guard CommandWord.equals(arguments[2], "SKIP") else { return nil }
        return self == .all ? .all : .nextCommand
    }
}
