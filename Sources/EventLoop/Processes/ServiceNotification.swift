import CLibevent
import Glibc

/// Notifications to systemd, if it started the service with `Type=notify`: datagrams to the socket named by `NOTIFY_SOCKET`
/// (sd_notify(3)). Otherwise these functions do nothing.
public enum ServiceNotification {
    public static func ready() { send("READY=1\n") }
    /// Reports that the configuration is being reloaded; ``ready()`` follows.
    public static func reloading() { send("RELOADING=1\nMONOTONIC_USEC=\(MonotonicClock.nowMicroseconds())\n") }
    public static func stopping() { send("STOPPING=1\n") }

    /// Reports that another process is the service's main process and is ready.
    public static func followed(by processID: Int32) { send("MAINPID=\(processID)\nREADY=1\n") }

    private static func send(_ state: String) {
        guard let name = getenv("NOTIFY_SOCKET").map({ String(cString: $0) }), name.utf8.count > 1 else { return }
        let socket = mg_datagram_socket()
        guard socket >= 0 else { return }
        defer { close(socket) }
        let bytes = Array(state.utf8)
        _ = name.withCString { path in bytes.withUnsafeBytes { mg_send_to_unix(socket, path, $0.baseAddress, $0.count) } }
    }
}
