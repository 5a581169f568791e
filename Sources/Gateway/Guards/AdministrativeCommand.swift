import Bytes
import RESP

/// The commands of Redis's ACL category `@admin`.
enum AdministrativeCommand {
    /// Newer servers add administrative subcommands to these, so an unknown one counts.
    private static let containers: [StaticString] = [
        "ACL", "BACKUP", "CLIENT", "CLUSTER", "COMMANDLOG", "CONFIG", "HOTKEYS", "LATENCY", "MODULE", "SLOWLOG",
    ]

    static func isNamed(_ name: Span<UInt8>, _ second: Span<UInt8>) -> Bool {
        guard let place: Int = CommandTable.standard.place(of: name, second: second) else {
            return ASCII.equalsIgnoringCase(name, "SENTINEL")
        }
        if CommandTable.standard.isContainer(place) { return containers.contains { ASCII.equalsIgnoringCase(name, $0) } }
        // ROLE and LASTSAVE are in the category without having the flag.
        return CommandTable.standard[place].flags.contains(.admin) || ASCII.equalsIgnoringCase(name, "ROLE")
            || ASCII.equalsIgnoringCase(name, "LASTSAVE")
    }
}
