import Settings
import Watch

/// The one line by which the log says that Mastergate has begun to serve.
struct ReadyLine {
    /// A fleet of pools must not make the line endless.
    private static let mastersMax: Int = 8

    private var isWritten = false

    mutating func writeIfDue(_ control: ControlPlane) {
        guard !isWritten, Readiness.problem(control, holding: []) == nil else { return }
        isWritten = true
        let usable: [WatchedPool] = control.pools.current.filter { Readiness.problem(of: $0, control) == nil }
        let masters: [String] = usable.flatMap {
            $0.finder?.cluster?.shards.map(\.address) ?? $0.watch.topology.master.map { ["\($0.endpoint)"] } ?? []
        }
        let (listen, http) = (control.settings.listen, control.settings.http)
        control.log.notice(
            "ready",
            metadata: [
                "master": "\(masters.prefix(Self.mastersMax).joined(separator: ","))\(masters.count > Self.mastersMax ? ",…" : "")",
                "redis": "\(Self.text(listen.effectiveAddresses + listen.effectiveTLSAddresses))",
                "http": "\(Self.text(http.effectiveAddresses + http.effectiveTLSAddresses))",
            ])
    }

    private static func text(_ addresses: [ListenAddress]) -> String {
        addresses.isEmpty ? "off" : addresses.map(\.description).joined(separator: ",")
    }
}
