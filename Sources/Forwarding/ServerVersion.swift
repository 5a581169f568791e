import RESP

/// The version of Redis or Valkey, without its patch level. Valkey's numbers continue those of Redis 7.2.
public struct ServerVersion: Comparable, Sendable {
    private let major: Int
    private let minor: Int

    public init(_ major: Int, _ minor: Int) { (self.major, self.minor) = (major, minor) }

    /// Reads it from a reply to HELLO; nil if that names none.
    public init?(_ facts: ReplyValue) {
        let numbers = (facts.fields?["version"] ?? "").split(separator: ".").prefix(2).compactMap { Int($0) }
        guard numbers.count == 2 else { return nil }
        self.init(numbers[0], numbers[1])
    }

    /// Stands for all servers that do not know HELLO.
    public static let beforeHello = ServerVersion(5, 0)

    public static func < (left: ServerVersion, right: ServerVersion) -> Bool { (left.major, left.minor) < (right.major, right.minor) }
}
