import Access
import Bytes
import RESP

/// Commands that run a script or a function, which may in turn run other commands unseen.
package enum ScriptCommand {
    private static let names: [StaticString] = ["EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO", "FCALL", "FCALL_RO"]

    static func isNamed(_ name: Span<UInt8>) -> Bool {
        guard (4...10).contains(name.count) else { return false }
        return names.contains { ASCII.equalsIgnoringCase(name, $0) }
    }

    /// Returns whether a script might run any of the denied commands.
    ///
    /// - Parameter denied: nil if every command is denied that is not allowed by name.
    static func couldRun(_ denied: [CommandRule.CommandName]?) -> Bool { denied.map { $0.contains(where: isCallable) } ?? true }

    /// Returns whether the rules allow every command somewhere but some that a script could run, and say nothing about scripts.
    package static func isRefusedUnnamed(by access: CommandAccess) -> Bool {
        let (allowed, denied) = (access.rules.flatMap(\.allowed), access.rules.flatMap(\.denied))
        for case .named(let word, _) in allowed + denied where isNamed(word.span) { return false }
        let allowsOthers =
            allowed.contains(.every)
            || access.allowsByDefault && !access.rules.contains { $0.range == nil && $0.login == nil && $0.denied.contains(.every) }
        return allowsOthers && couldRun(denied.filter { $0 != .every })
    }

    /// Returns whether a script may call any command that `name` stands for. The HELP subcommand of a container doesn't count,
    /// because it is harmless.
    private static func isCallable(_ name: CommandRule.CommandName) -> Bool {
        guard case .named(let word, let subcommand) = name else { return true }
        let table = CommandTable.standard
        if let subcommand { return !table.traits(of: word.span, second: subcommand.span).flags.contains(.noScript) }
        guard table.isContainer(word.span) else { return isOfUseInScript(table.traits(of: word.span, second: Span()).flags) }
        let prefix = String(decoding: word, as: UTF8.self) + "|"
        var isCallable = false
        table.forEachRow { row, place in
            guard row.hasPrefix(prefix), row != prefix + "help" else { return }
            if !table[place].flags.contains(.noScript) { isCallable = true }
        }
        return isCallable
    }

    /// In a script, BLPOP and its like do not block, which is what their denial is about. XREAD and others with movable keys do more than wait.
    private static func isOfUseInScript(_ flags: CommandFlags) -> Bool {
        !flags.contains(.noScript) && (!flags.contains(.blocking) || flags.contains(.movableKeys))
    }
}
