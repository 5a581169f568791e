import Bytes
import RESP

/// The `id` that HELLO reports to a client. Clients share links, so no link's id would be theirs alone.
///
/// It is larger than any id that Redis assigns, and below 2^53, so that every client can represent it:
///
///     bit 50 is set │ 49…44 loop │ 43…24 slot │ 23…0 generation of the slot, 0 for no client
///
/// Source: https://redis.io/docs/latest/commands/client-id/
public struct ClientNumber: Hashable, Sendable {
    public let value: Int

    private static let mark = 1 << 50
    private static let (loopsMax, slotsMax, generationsMax) = (1 << 6, 1 << 20, 1 << 24)

    public init(loop: Int, _ owner: RequestLedger.Owner) {
        let (slot, generation) = (Int(owner.slot), Int(owner.generation) % Self.generationsMax)
        let isNamed = loop < Self.loopsMax && slot < Self.slotsMax
        value = Self.mark | (isNamed ? loop << 44 | slot << 24 | generation : 0)
    }

    /// Returns nil if `value` is not a client number.
    public init?(_ value: Int) {
        guard value >= Self.mark, value < 2 * Self.mark else { return nil }
        self.value = value
    }

    public var loop: Int { value >> 44 & (Self.loopsMax - 1) }
    public var slot: Int { value >> 24 & (Self.slotsMax - 1) }

    /// Returns whether it means the client whose slot has this generation.
    public func isMeant(generation: UInt32) -> Bool {
        let named = value % Self.generationsMax
        return named != 0 && named == Int(generation) % Self.generationsMax
    }
}

/// A client that CLIENT KILL or CLIENT UNBLOCK names by its ``ClientNumber``.
///
/// Sources: https://redis.io/docs/latest/commands/client-kill/ and https://redis.io/docs/latest/commands/client-unblock/
public struct NamedClient: Equatable, Sendable {
    public enum Action: Sendable { case unblock, kill, killOthers, nothing }

    public let number: ClientNumber
    /// What to do with it. `killOthers` spares the client that asks.
    public private(set) var action: Action

    /// The same client, with nothing to do.
    public var spared: NamedClient {
        var client = self
        client.action = .nothing
        return client
    }

    /// Returns nil if the request names no client number, or has other filters.
    public init?(_ arguments: [[UInt8]]) {
        guard arguments.count > 2 else { return nil }
        if ASCII.equalsIgnoringCase(arguments[1], "UNBLOCK") {
            guard let number = Self.number(arguments[2]) else { return nil }
            (self.number, action) = (number, .unblock)
            return
        }
        guard ASCII.equalsIgnoringCase(arguments[1], "KILL"), arguments.count == 4 || arguments.count == 6,
            ASCII.equalsIgnoringCase(arguments[2], "ID"),
            let number = Self.number(arguments[3])
        else { return nil }
        self.number = number
        guard arguments.count == 6 else {
            action = .killOthers
            return
        }
        guard ASCII.equalsIgnoringCase(arguments[4], "SKIPME") else { return nil }
        action = ASCII.equalsIgnoringCase(arguments[5], "NO") ? .kill : .killOthers
    }

    private static func number(_ text: [UInt8]) -> ClientNumber? { Decimal.parse(text.span).flatMap { ClientNumber(Int($0)) } }

    public static func request(_ arguments: [[UInt8]], linkID: Int) -> [UInt8] {
        var arguments = arguments
        if arguments.count > 2 { arguments[2] = Array("\(linkID)".utf8) }
        return CommandWriter.encode(arguments)
    }
}
