import AccessReview
import Settings

extension LoadedSettings {
    /// What is valid, but probably not meant. Those about commands need the table of commands, which the settings do not know.
    package var allWarnings: [String] {
        warnings + [UnknownRuleCommands.warning(settings), RefusedScripts.warning(settings)].compactMap(\.self) + AccessReview.warnings(self)
    }
}
