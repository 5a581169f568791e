import Logging
import Settings
import Upstream

/// Sets aside the file descriptors that the admin port, the watch and the loops need. Clients and links share all others.
struct DescriptorBudget {
    /// Most connections to the admin port at a time.
    static let adminConnectionsMax = 64
    /// For logs, timers, signals, listeners and the watch's connections.
    private static let ownFiles = 40
    /// Where files are plentiful, up to this many more are left to the watch, which may have a large cluster.
    private static let watchFilesMax = 256
    /// For each loop: its event base, its mailbox, its ticker, its pipe, and connections that are being accepted.
    private static let filesPerLoop = 10
    /// With fewer, no client could be served.
    private static let sharedFilesMin = 16

    let shared: OpenFiles
    /// Whether fewer clients can connect than the settings allow.
    private let isLowered: Bool
    /// The number of open files for as many clients as the settings allow, if half of them have links of their own.
    private let filesWanted: Int

    /// - Parameter files: most open files of the process.
    init(files: Int, loops: Int, _ settings: Settings) {
        let wanted = settings.listen.maxClients + settings.http.maxClients
        let standing = Self.adminConnectionsMax + Self.ownFiles + min(files / 64, Self.watchFilesMax) + loops * Self.filesPerLoop
        shared = OpenFiles(countMax: max(Self.sharedFilesMin, files - standing))
        isLowered = shared.limit(for: .client) < wanted
        filesWanted = standing + wanted / 2 * 3
    }

    /// Logs a warning if fewer clients can be served than somebody has asked for.
    func warn(_ log: Logger, files: Int, _ loaded: LoadedSettings) {
        guard isLowered else { return }
        let clientsMax = shared.limit(for: .client)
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
