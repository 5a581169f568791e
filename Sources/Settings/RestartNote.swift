/// Completes advice that offers a setting which no reload applies. Whoever adds such a line to a running instance's file blocks all its reloads.
package enum RestartNote {
    package static let requirement: String = "a restart or `mastergate upgrade`"

    package static func isNeeded(for path: String) -> Bool { SettingKey.named(path).map { !$0.isReloadable } ?? false }

    /// Returns a sentence without its full stop; nil if a reload applies every setting that `advice` names.
    package static func sentence(about advice: String) -> String? {
        let words: [Substring] = advice.split { !$0.isLetter && !$0.isNumber && !"._".contains($0) }
        // The settings without a section, such as `user`, are ordinary words too.
        let paths: [String] = words.map { $0.split(separator: ".") }.filter { $0.count == 2 }.map { $0.joined(separator: ".") }
        return paths.first(where: isNeeded).map { "A change of \($0) needs \(requirement)" }
    }
}
