import Forwarding
import RESP
import Routing

/// Writes calls of scripts that run on the keys of a standalone server.
///
/// A script may use keys that it has not declared, so it must not run while the slot is at two masters. Each call therefore declares two or more
/// keys of which one does not exist: both masters refuse such a command until the slot has moved.
struct ScriptCall {
    private static let bareCommand = Array("return redis.pcall(unpack(ARGV))".utf8)
    private static let wrappedCommand = WrappedScript.text(of: bareCommand)
    private static let sweepPage = Array(
        "local _, _, sweep = \(ScriptPrologue.text)(redis, {}) return sweep(ARGV[1], \(KeyspaceSweep.scansPerPage), ARGV[2]:lower(), unpack(ARGV, 3))"
            .utf8)

    let server: StandaloneServer
    let database: Int

    /// Returns the call of a script that begins with the ``ScriptPrologue``.
    ///
    /// - Parameter keys: with the server's names.
    func wrapped(_ name: [UInt8], _ script: [UInt8], keys: [[UInt8]] = [], arguments: some Collection<[UInt8]>) -> [UInt8] {
        var words = beginning(name, script, keys: keys)
        words += arguments
        words += server.decidingRoutes.reversed().map(description)
        words += [Self.digits(server.decidingRoutes.count), Self.digits(keys.count), Self.digits(database), server.hashTag]
        return CommandWriter.encode(words)
    }

    /// Returns a call in which the prologue carries out a client's command.
    func translating(_ command: [[UInt8]], isRead: Bool) -> [UInt8] { wrapped(Self.name(isRead: isRead), Self.wrappedCommand, arguments: command) }

    /// Does the same for one page of a ``KeyspaceSweep``.
    func page(of command: [[UInt8]], at cursor: [UInt8], isRead: Bool) -> [UInt8] {
        wrapped(Self.name(isRead: isRead), Self.sweepPage, arguments: [cursor] + command)
    }

    /// Returns a call that runs a read without keys, and only at a master that has the whole slot.
    func atWholeSlot(_ read: [[UInt8]]) -> [UInt8] { CommandWriter.encode(beginning(Self.name(isRead: true), Self.bareCommand, keys: []) + read) }

    private func beginning(_ name: [UInt8], _ script: [UInt8], keys: [[UInt8]]) -> [[UInt8]] {
        // A user who may use the first key is likely to be allowed a longer name too.
        let first = keys.first ?? server.hashTag + server.sampleKey
        let declared = (keys.isEmpty ? [first] : keys) + [first + AbsentKey.suffix]
        return [name, script, Self.digits(declared.count)] + declared
    }

    /// Foreign, or with its prefix removed or kept; ignoring case or strict; then the prefix.
    private func description(of route: KeyRoutes.Route) -> [UInt8] {
        let kind = !server.includes(route) ? "f" : route.removesPrefix ? "r" : "k"
        return Array("\(kind)\(route.ignoresCase ? "i" : "s")".utf8) + route.prefix
    }

    private static func name(isRead: Bool) -> [UInt8] { Array((isRead ? "EVAL_RO" : "EVAL").utf8) }
    private static func digits(_ number: Int) -> [UInt8] { Array(String(number).utf8) }
}
