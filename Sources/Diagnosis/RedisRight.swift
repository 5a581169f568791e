/// A command that Mastergate sends by itself, and the ACL rules that allow it.
package struct RedisRight: Equatable {
    /// An example of the command, for ACL DRYRUN.
    package let words: [String]
    let rules: [String]
    let purpose: String
    /// Whether the configured features work without the right.
    let isOptional: Bool

    /// - Parameter example: as in `client|pause 0`.
    init(_ example: String, for purpose: String, isOptional: Bool) {
        words = example.split { $0 == " " || $0 == "|" }.map(String.init)
        let keys = words.contains { $0.hasPrefix("__mastergate:") } ? ["~__mastergate:*"] : []
        let channels = words[0] == "subscribe" ? ["&\(words[1])"] : []
        rules = keys + channels + ["+\(example.prefix { $0 != " " })"]
        self.purpose = purpose
        self.isOptional = isOptional
    }

    static func rules(of rights: [RedisRight]) -> [String] { Set(rights.flatMap(\.rules)).sorted() }
}
