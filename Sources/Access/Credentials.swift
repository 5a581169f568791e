import Bytes

/// A password with an optional user name, as required from a client or sent to an upstream.
public struct Credentials: Sendable, Equatable {
    /// The user that `AUTH password` refers to in Redis.
    public static let defaultUser: StaticString = "default"

    /// The user's name; nil if only a password is required.
    public let user: String?
    public let password: Secret
    /// Further valid passwords.
    private let more: [Secret]
    private let moreTable: SecretTable

    /// Whether clients know them from a document of Kubernetes. Then `default` may stand for the user, and a wrong password is refused in
    /// the words that are documented there.
    public private(set) var isDocumented = false

    private let userBytes: [UInt8]

    public var passwords: [Secret] { [password] + more }

    /// The same credentials as those of a document.
    public var asDocumented: Self {
        var copy = self
        copy.isDocumented = true
        return copy
    }

    public init(user: String? = nil, password: Secret, more: [Secret] = []) {
        self.user = user
        self.password = password
        self.more = more
        moreTable = SecretTable(more)
        userBytes = user.map { Array($0.utf8) } ?? []
    }

    /// Returns whether the user name and password (`AUTH user password`, HTTP Basic) are valid.
    ///
    /// If no user name is set, `default` and the empty name are accepted. Both parts are always compared, so the time taken does
    /// not reveal which one was wrong.
    public func verify(user name: Span<UInt8>, password candidate: Span<UInt8>) -> Bool {
        let isPasswordRight = matches(candidate)
        let isDefault = name.spells(Self.defaultUser)
        let isUserRight = user == nil ? name.isEmpty || isDefault : ConstantTimeComparison.isEqual(name, to: userBytes) || (isDocumented && isDefault)
        return isPasswordRight && isUserRight
    }

    /// Returns whether `candidate` is one of the passwords. The time taken reveals nothing about them.
    ///
    /// A line break at its end does not count: clients that take the password from a Secret of Kubernetes often have one.
    public func matches(_ candidate: Span<UInt8>) -> Bool {
        let isRight = password.matches(candidate) || !moreTable.places(of: candidate).isEmpty
        guard candidate.count > 1, candidate[candidate.count - 1] == ASCII.lineFeed else { return isRight }
        let line = candidate.extracting(0..<(candidate.count - 1))
        return isRight || password.matches(line) || !moreTable.places(of: line).isEmpty
    }

    public static func == (left: Credentials, right: Credentials) -> Bool {
        left.user == right.user && left.passwords == right.passwords && left.isDocumented == right.isDocumented
    }
}
