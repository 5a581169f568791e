import Bytes
import EventLoop
import Settings

/// The API server of Kubernetes: how connections to it are opened, and how requests begin.
struct KubernetesServer {
    static let timeoutMilliseconds = 10_000

    let loop: EventLoop
    let settings: Settings.Kubernetes
    let lookups: NameLookups

    func resolve(_ done: @escaping NameLookups.Done) {
        lookups.resolve(settings.api, isUrgent: true, timeoutMilliseconds: Self.timeoutMilliseconds, done)
    }

    func connect(to addresses: [SocketAddress], _ done: @escaping (Dialer.Outcome) -> Void) throws(IOError) -> Dialer {
        // The authority may be renewed at any time.
        let context = try TLSClientContext(authorityFile: "\(settings.folder)/ca.crt")
        return Dialer(
            loop, to: addresses,
            options: ConnectOptions(
                timeoutMilliseconds: Self.timeoutMilliseconds, userTimeoutMilliseconds: Self.timeoutMilliseconds, tls: context,
                serverName: settings.api.host), done: done)
    }

    /// Returns a request; nil if the token cannot be read.
    func request(_ method: String, _ target: String, fields: String = "", body: String = "") -> [UInt8]? {
        // It is renewed every hour.
        guard let bytes = try? BoundedFile.read("\(settings.folder)/token") else { return nil }
        let token = String(decoding: bytes.filter { $0 > 0x20 && $0 < 0x7F }, as: UTF8.self)
        let head = """
            \(method) \(target) HTTP/1.1\r
            Host: \(settings.api.description)\r
            Authorization: Bearer \(token)\r
            Accept: application/json\r
            User-Agent: mastergate\r
            \(fields)\r\n
            """
        return Array(head.utf8) + Array(body.utf8)
    }
}
