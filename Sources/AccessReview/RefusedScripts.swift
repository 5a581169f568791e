import Gateway
import Settings

/// Webdis lets a script run the commands that its rules deny. We refuse scripts then, which those who bring its file must be told.
enum RefusedScripts {
    /// Returns nil unless the rules refuse scripts that Webdis would run.
    static func warning(_ settings: Settings) -> SettingsError? {
        guard settings.http.gateway.isWebdis, ScriptCommand.isRefusedUnnamed(by: settings.http.gateway.access) else { return nil }
        return .warning(
            .standard, key: "acl",
            "scripts (EVAL, EVALSHA, FCALL) are refused, because they could run a disabled command; name them under enabled to allow them")
    }
}
