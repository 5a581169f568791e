import Bytes
import EventLoop
import Logging
import Observability
import Settings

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
enum FrontListeners {
    /// - Parameter inherited: listening sockets handed over by another process. Those that fit are used.
    /// - Throws: ``IOError`` with the address that could not be bound.
    static func bind(_ settings: Settings, _ names: ListenerNames, _ inherited: inout InheritedSockets, _ log: Logger) throws(IOError)
        -> [FrontListener]
    {
        let (resp, http) = (settings.listen, settings.http)
        let groups: [(front: Front, addresses: [ListenAddress], unixMode: Int, isSecure: Bool)] = [
            (.resp, resp.effectiveAddresses, resp.unixMode, false), (.resp, resp.effectiveTLSAddresses, 0, true),
            (.http, http.effectiveAddresses, http.unixMode, false), (.http, http.effectiveTLSAddresses, 0, true),
        ]
        var all: [FrontListener] = []
        for (front, addresses, unixMode, isSecure) in groups {
            let expectsHeader: Bool = front == .resp ? resp.expectsProxyHeader : http.expectsProxyHeader
            for listen in addresses {
                let service: Int = names.index(of: listen.masterName)
                let name: String = settings.service(named: listen.masterName).map { settings.services[$0].name } ?? ""
                for socket in try sockets(at: listen.endpoint, unixMode: unixMode, front: front.name, &inherited, log) {
                    all.append(FrontListener(socket: socket, front: front, service: service, isSecure: isSecure, expectsProxyHeader: expectsHeader))
                    let metadata: Logger.Metadata = [
                        "front": "\(front.name)", "address": "\(socket.address)", "master": "\(name)", "tls": "\(isSecure)",
                        "inherited": "\(socket.isInherited)",
                    ]
                    log.notice("listening", metadata: metadata)
                }
            }
        }
        return all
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
                let isOptional: Bool = endpoint.host.isEmpty || address.ip?.isLoopback == true
                guard error.isAboutMissingAddress, address.ip?.family == .v6, isOptional else { throw error }
                log.info("no IPv6 listener", metadata: ["front": "\(front)", "error": "\(error)"])
            }
        }
        return sockets
    }
}
