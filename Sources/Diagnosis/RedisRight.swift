/// A command that Mastergate sends by itself, and the ACL rules that allow it.
package struct RedisRight: Equatable {
    /// Arguments with which a command changes nothing. Most are invalid: Redis checks the right before it reads them.
    private static let harmlessArguments: [String: [String]] = [
        "role": [], "asking": [], "readonly": [], "cluster|nodes": [], "info": ["server"], "select": ["0"], "wait": ["x", "x"], "scan": ["x"],
        "set": [markerKey, "x", "x"], "pexpire": [markerKey, "x"], "pexpireat": [markerKey, "x"], "pexpiretime": [markerKey],
        "eval": ["x", "x"], "eval_ro": ["x", "x"], "function|list": ["x"], "function|load": ["x"], "command|getkeys": ["get", "x"],
        "client|pause": ["x"], "client|kill": ["id", "x"], "client|setname": ["x"], "client|tracking": ["off"], "cluster|failover": ["x"],
    ]
    static let markerKey = "__mastergate:x"
    static let monitoringPurpose: String = "monitoring"
    static let leadPurpose = "failover.leader"
    static let confirmationPurpose: String = "writes.confirm"

    /// As in `client|pause`.
    let command: String
    /// An example of the command, for ACL DRYRUN.
    package let words: [String]
    private(set) var rules: [String]
    let purpose: String
    /// Whether the configured features work without the right.
    package let isOptional: Bool
    /// Whether only the setting of a ``Hint`` would need it.
    package var isForHint: Bool = false

    /// - Parameter example: as in `client|pause 0`.
    init(_ example: String, for purpose: String, isOptional: Bool) {
        command = String(example.prefix { $0 != " " })
        words = example.split { $0 == " " || $0 == "|" }.map(String.init)
        let keys = words.contains { $0.hasPrefix("__mastergate:") } ? ["~__mastergate:*"] : []
        let channels = words[0] == "subscribe" ? ["&\(words[1])"] : []
        rules = keys + channels + ["+\(command)"]
        self.purpose = purpose
        self.isOptional = isOptional
    }

    package var isForMonitoring: Bool { purpose == Self.monitoringPurpose }

    /// A form of the command that may really be sent; nil if there is none.
    package var harmlessWords: [String]? { Self.harmlessArguments[command].map { command.split(separator: "|").map(String.init) + $0 } }

    /// Returns the right with just the rules that `refusal` calls for, because Redis rejects a pattern for a user who has `~*` or `&*`.
    package func narrowed(to refusal: String) -> RedisRight {
        let isAboutPattern = refusal.split(separator: " ").contains("access")
        var right = self
        if !isAboutPattern { right.rules = ["+\(command)"] }
        return right
    }

    static func rules(of rights: [RedisRight]) -> [String] { Set(rights.flatMap(\.rules)).sorted() }
}
