/// What an operator may see of a command: its name and its first key. Any other argument can be a value or a password.
package struct ShownCommand: Sendable, Hashable {
    /// How likely a command is to keep a server busy.
    package enum Cost: Int, Sendable { case constant, ordinary, high, script }

    package static let keyBytesMax = 96
    private static let nameCharactersMax = 32
    /// A run of so many letters and digits is taken for a token, such as a session's id.
    private static let tokenCharactersMin = 20

    package let name: String
    package let key: String?
    package let cost: Cost
    package let readsOneKey: Bool
    /// Whether the built-in table of commands has it.
    package internal(set) var isInTable = false

    package init(_ name: String, key: String? = nil, cost: Cost = .ordinary, readsOneKey: Bool = false) {
        self.readsOneKey = readsOneKey
        (self.name, self.key, self.cost) = (String(name.prefix(Self.nameCharactersMax)).uppercased(), key, cost)
    }

    /// The key without what looks like a token.
    package var maskedKey: String? {
        key.map { key in
            var (shown, run) = ("", "")
            func endRun() {
                shown += run.count >= Self.tokenCharactersMin && run.contains(where: \.isNumber) ? run.prefix(4) + "…" : run
                run = ""
            }
            for character in key {
                if character.isASCII, character.isLetter || character.isNumber || character == "-" {
                    run.append(character)
                } else {
                    endRun()
                    shown.append(character)
                }
            }
            endRun()
            return shown
        }
    }
}
