import Glibc
import Testing

extension Trait where Self == ConditionTrait {
    public static var needsRoot: ConditionTrait { .enabled(if: geteuid() == 0, "it needs root") }

    /// Skips a test unless all of `programs` are on the `PATH`.
    public static func needs(_ programs: String...) -> ConditionTrait {
        let folders: [Substring] = getenv("PATH").map { String(cString: $0) }?.split(separator: ":") ?? []
        let missing: [String] = programs.filter { program in !folders.contains { access("\($0)/\(program)", X_OK) == 0 } }
        return .enabled(if: missing.isEmpty, "it needs \(missing.joined(separator: " and ")); `make dependencies` installs what is missing")
    }

    /// - Parameter isInstalled: whether the server is, which may have another name.
    public static func needsRedis(isInstalled: Bool) -> ConditionTrait {
        .enabled(if: isInstalled, "it needs Redis; `make dependencies` installs it, or the variable REDIS_SERVER names it")
    }
}
