import Bytes
import RESP

/// Commands that are useless in a request of their own, or that would disturb the order of replies on a shared upstream
/// connection.
enum WithheldCommand {
    private static let leaving: [StaticString] = ["QUIT", "RESET", "HELLO", "SUBSCRIBE", "PSUBSCRIBE"]

    /// Returns why the command `name` is not available; nil if it is. `firstArgument` matters for commands with subcommands.
    static func answer(_ name: Span<UInt8>, firstArgument: Span<UInt8>) -> GatewayAnswer? {
        func isNamed(_ word: StaticString) -> Bool { ASCII.equalsIgnoringCase(name, word) }
        var isConnectionBound = false
        let isWithheld: Bool
        switch name.count {
        case 4: (isWithheld, isConnectionBound) = (isNamed("SYNC"), isNamed("EXEC"))
        case 5: (isWithheld, isConnectionBound) = (isNamed("PSYNC"), isNamed("MULTI") || isNamed("WATCH"))
        case 6:
            // Anything that the server sends afterwards would have no recipient, or would reach another client's connection.
            isWithheld =
                isNamed("SCRIPT") && ASCII.equalsIgnoringCase(firstArgument, "DEBUG")
                || isNamed("CLIENT") && (ASCII.equalsIgnoringCase(firstArgument, "REPLY") || ASCII.equalsIgnoringCase(firstArgument, "TRACKING"))
            isConnectionBound = isNamed("SELECT")
        case 7: (isWithheld, isConnectionBound) = (isNamed("MONITOR"), isNamed("DISCARD"))
        case 8: isWithheld = isNamed("REPLCONF")
        case 10: isWithheld = isNamed("SSUBSCRIBE")
        case 11: isWithheld = isNamed("UNSUBSCRIBE")
        case 12: isWithheld = isNamed("PUNSUBSCRIBE") || isNamed("SUNSUBSCRIBE")
        default: return nil
        }
        if isWithheld {
            // These commands have no reply, or many.
            return GatewayAnswer(status: 501, message: "this command is not offered over HTTP")
        }
        // Webdis refuses these regardless of its access list, because they need one connection for several requests.
        return isConnectionBound ? needsConnection : nil
    }

    /// Returns whether the command `name` runs at once within a transaction or ends it. The commands after it would then run
    /// outside the transaction, and after RESET even as another user.
    static func leavesTransaction(_ name: Span<UInt8>) -> Bool { leaving.contains { ASCII.equalsIgnoringCase(name, $0) } }

    static let notInTransaction = GatewayAnswer(status: 403, message: "this command cannot stand in a transaction")

    static let needsConnection = GatewayAnswer(
        status: 403, message: "this command needs a connection of its own and is not allowed over HTTP; POST /multi-exec runs transactions")

    /// Returns whether the command logs in to Redis. No later request would keep the login, so it would only serve to guess
    /// passwords.
    static func isLogin(_ name: Span<UInt8>, _ request: Span<UInt8>) -> Bool {
        switch name.count {
        case 4: ASCII.equalsIgnoringCase(name, "AUTH")
        case 5: ASCII.equalsIgnoringCase(name, "HELLO") && hasLoginOption(request)
        default: false
        }
    }

    /// Returns whether a HELLO has the option `AUTH` after its version, reading words up to a zero byte as Redis does.
    private static func hasLoginOption(_ request: Span<UInt8>) -> Bool {
        RequestArguments.all(of: request).dropFirst(2).contains { CommandWord.equals($0, "AUTH") }
    }
}
