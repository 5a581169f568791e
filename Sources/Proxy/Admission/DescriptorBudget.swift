import Logging
import Settings

/// Distributes the process's file descriptors, so that clients never use up what the admin port, the watch and the links need.
struct DescriptorBudget {
    /// Most connections to the admin port at a time.
    static let adminConnectionsMax = 64
    /// For logs, timers, signals, listeners and the watch's connections.
    private static let ownFiles = 40
    /// For each loop: its event base, its mailbox, its ticker, its pipe, and connections that are being accepted.
    private static let filesPerLoop = 10
    /// Fewest links to a master per loop. With fewer, a loop could serve no clients.
    private static let linksMin = 4

    /// Most clients of all fronts together; never more than the settings allow.
    let clientsMax: Int
    /// Most links of each loop to all masters together.
    private let linksPerLoop: Int
    /// Whether ``clientsMax`` is lower than the settings say.
    let isLowered: Bool
    /// The number of open files needed for as many clients as the settings allow.
    private let filesWanted: Int

    /// - Parameter files: most open files of the process.
    init(files: Int, loops: Int, _ settings: Settings) {
        let wanted = settings.listen.maxClients + settings.http.maxClients
        let standing = Self.adminConnectionsMax + Self.ownFiles + loops * Self.filesPerLoop
        let rest = max(0, files - standing)
        // Most clients share links. A third of the files is for clients that need their own.
        let possible = max(1, rest / 3 * 2)
        clientsMax = min(wanted, possible)
        isLowered = possible < wanted
        filesWanted = standing + wanted / 2 * 3
        linksPerLoop = (rest - clientsMax) / max(1, loops)
    }

    /// Returns the most links of one loop to each of `masters` masters.
    func linksMax(masters: Int) -> Int { max(Self.linksMin, linksPerLoop / max(1, masters)) }

    /// Logs a warning if fewer clients can be served than somebody has asked for.
    func warn(_ log: Logger, files: Int, _ loaded: LoadedSettings) {
        guard isLowered else { return }
        guard [SettingKey.listenMaxClients, .httpMaxClients].contains(where: { loaded.resolved.source(of: $0) != .standard }) else {
            return log.info("the limit of open files bounds the number of clients", metadata: ["clients_max": "\(clientsMax)"])
        }
        let settings = loaded.settings
        log.warning(
            "the limit of open files is too low for max_clients: fewer clients are accepted; raise it (ulimit -n, LimitNOFILE), or lower listen.max_clients and http.max_clients",
            metadata: [
                "open_files_max": "\(files)", "open_files_wanted": "\(filesWanted)", "clients_max": "\(clientsMax)",
                "listen_max_clients": "\(settings.listen.maxClients)",
                "http_max_clients": "\(settings.http.maxClients)",
            ])
    }
}
