import Bytes

/// Commands that tell the names of keys to a client that knows none, or run a script that could.
///
/// A read-only token is meant for web pages, and Upstash refuses such commands to it. Source: https://upstash.com/docs/redis/features/restapi
enum ListingCommand {
    private static let names: [StaticString] = ["KEYS", "SCAN", "RANDOMKEY", "CLUSTERSCAN"]

    static let refusal: GatewayAnswer = GatewayAnswer(
        status: 400, message: "NOPERM a read-only token may not list keys or run scripts, unless a rule allows the command by name; see http.acl")

    static func isNamed(_ name: Span<UInt8>) -> Bool { names.contains { ASCII.equalsIgnoringCase(name, $0) } || ScriptCommand.isNamed(name) }
}
