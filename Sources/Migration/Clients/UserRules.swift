import RESP
import Servers

/// The reply to ACL GETUSER.
package struct UserRules {
    private static let samplesMax = 8

    package let login: UserLogin
    /// Names that the user's patterns allow.
    private let keys: [String]
    private let channels: [String]

    /// Returns nil if there is no such user.
    package init?(_ reply: ReplyValue) {
        guard reply.elements != nil else { return nil }
        login = UserLogin(flags: reply["flags"].items.compactMap(\.text), passwordHashes: reply["passwords"].items.compactMap(\.text))
        let rules = [reply] + reply["selectors"].items
        keys = Self.samples(of: rules.map { $0["keys"] }, after: "~")
        channels = Self.samples(of: rules.map { $0["channels"] }, after: "&")
    }

    /// Returns calls of `commands` for ACL DRYRUN, each as the source and as the target would get it.
    ///
    /// - Parameter databases: those that the user's clients have selected.
    package func trials(of commands: [DataCommand], in databases: Set<Int>, _ placement: KeyPlacement) -> [(original: [String], moved: [String])] {
        let prefixes = Set(databases.map { String(decoding: placement.prefix(for: $0), as: UTF8.self) }).sorted()
        // The lack of a command about keys says more than that of one about channels.
        let (ofChannels, ofKeys) = (commands.filter(\.isAboutChannels), commands.filter { !$0.isAboutChannels })
        let onKeys = ofKeys.flatMap { command in
            keys.flatMap { key in
                let moved = prefixes.map { command.call(with: $0 + key) } + (placement.isStandalone ? command.standaloneCalls : [])
                return moved.map { (original: command.call(with: key), moved: $0) }
            }
        }
        return onKeys + ofChannels.flatMap { command in channels.map { (original: command.call(with: $0), moved: command.call(with: $0)) } }
    }

    private static func samples(of rules: [ReplyValue], after sign: Character) -> [String] {
        let patterns = rules.flatMap { ($0.text ?? "").split(separator: " ") }.map { $0.drop { $0 != sign }.dropFirst() }
        return patterns.prefix(samplesMax).map { $0.map { $0 == "*" ? "any-name" : String($0) }.joined() }
    }
}
