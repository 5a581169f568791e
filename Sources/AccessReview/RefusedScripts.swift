import Gateway
import Settings

/// Webdis lets a script run the commands that its rules deny. We refuse scripts then, which those who bring its file must be told.
package enum RefusedScripts {
    /// Returns nil unless the rules refuse scripts that Webdis would run.
    package static func warning(_ settings: Settings) -> String? {
        guard settings.http.gateway.isWebdis, ScriptCommand.isRefusedUnnamed(by: settings.http.gateway.access) else { return nil }
        return "acl: scripts (EVAL, EVALSHA, FCALL) are refused, because they could run a disabled command; name them under enabled to allow them"
    }
}
