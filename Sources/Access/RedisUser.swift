/// A Redis ACL user that runs the commands of a login.
public final class RedisUser: Sendable, Equatable {
    public let name: [UInt8]
    public let password: Secret

    public init(name: [UInt8], password: Secret) {
        self.name = name
        self.password = password
    }

    public static func == (left: RedisUser, right: RedisUser) -> Bool { left === right || left.name == right.name && left.password == right.password }
}
