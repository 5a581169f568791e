import Bytes
import EventLoop
import Logging
import Observability
import Settings

/// A listening socket of a front.
struct FrontListener: Sendable {
    let socket: ListeningSocket
    let front: Front
    /// Index into ``ListenerNames``.
    let service: Int
    /// Whether clients must use TLS.
    let isSecure: Bool
    /// Whether connections begin with a PROXY protocol header.
    let expectsProxyHeader: Bool
}

/// Binds the addresses of both fronts. An address that cannot be bound prevents the start.
struct FrontListeners {
    private(set) var all: [FrontListener] = []
    private let names: ListenerNames
    private let settings: Settings
    private let log: Logger

    /// - Parameter inherited: listening sockets handed over by another process. Those that fit are used.
    /// - Throws: ``IOError`` with the address that could not be bound.
    init(_ settings: Settings, _ names: ListenerNames, _ inherited: inout InheritedSockets, _ log: Logger) throws(IOError) {
        self.names = names
        self.settings = settings
        self.log = log
        let listen = settings.listen
        let http = settings.http
        try bind(.resp, listen.effectiveAddresses, listen.unixMode, isSecure: false, &inherited)
        try bind(.resp, listen.effectiveTLSAddresses, 0, isSecure: true, &inherited)
        try bind(.http, http.effectiveAddresses, http.unixMode, isSecure: false, &inherited)
        try bind(.http, http.effectiveTLSAddresses, 0, isSecure: true, &inherited)
    }

    private mutating func bind(
        _ front: Front, _ addresses: [ListenAddress], _ unixMode: Int, isSecure: Bool, _ inherited: inout InheritedSockets
    ) throws(IOError) {
        for listen in addresses {
            let service = settings.service(named: listen.masterName).map { settings.services[$0].name } ?? ""
            for socket in try Self.sockets(at: listen.endpoint, unixMode: unixMode, front: front.name, &inherited, log) {
                all.append(
                    FrontListener(
                        socket: socket, front: front, service: names.index(of: listen.masterName), isSecure: isSecure,
                        expectsProxyHeader: front == .resp ? settings.listen.expectsProxyHeader : settings.http.expectsProxyHeader))
                log.notice(
                    "listening",
                    metadata: [
                        "front": "\(front.name)", "address": "\(socket.address)", "master": "\(service)",
                        "tls": "\(isSecure)", "inherited": "\(socket.isInherited)",
                    ])
            }
        }
    }

    /// Binds all socket addresses of an endpoint. On a machine without IPv6 it serves IPv4 only.
    ///
    /// - Parameter front: the front's name in the log.
    /// - Throws: ``IOError`` with the address that could not be bound, if the endpoint names it or it is an IPv4 address.
    static func sockets(
        at endpoint: Endpoint, unixMode: Int = 0o770, front: String, _ inherited: inout InheritedSockets, _ log: Logger
    ) throws(IOError) -> [ListeningSocket] {
        var sockets: [ListeningSocket] = []
        for address in SocketAddress.bindings(of: endpoint) {
            do throws(IOError) {
                sockets += try ListeningSocket.all(at: address, unixMode: unixMode, &inherited)
            } catch {
                guard error.isAboutMissingAddress, address.ip?.family == .v6, isOptional(endpoint, address) else { throw error }
                log.info("no IPv6 listener", metadata: ["front": "\(front)", "error": "\(error)"])
            }
        }
        return sockets
    }

    private static func isOptional(_ endpoint: Endpoint, _ address: SocketAddress) -> Bool {
        endpoint.host.isEmpty || address.ip?.isLoopback == true
    }
}
