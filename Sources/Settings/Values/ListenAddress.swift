import Bytes

/// An address where a front end listens, and the master that it serves if there are several: `:6379`, `orders=127.0.0.1:6380`,
/// `unix:/run/mastergate.sock`.
package struct ListenAddress: Hashable, Sendable, CustomStringConvertible {
    /// The service that it leads to: one of `services`, or a pool; nil for the first one.
    package var masterName: String?
    /// A Unix socket, or a host that is an address, `localhost`, or empty for every interface.
    package var endpoint: Endpoint

    package init(masterName: String? = nil, endpoint: Endpoint) {
        self.masterName = masterName
        self.endpoint = endpoint
    }

    /// Parses `[NAME=]address:port` and `[NAME=]unix:/path`. Nil if a part is missing or the host is a name other
    /// than `localhost`.
    package init?(_ text: String) {
        let (masterName, place) = Self.parts(text)
        if let masterName { guard MasterName.isValid(masterName) else { return nil } }
        let isSocket = place.hasPrefix(Endpoint.unixPrefix)
        let endpoint = isSocket ? Endpoint(unixPath: String(place.dropFirst(Endpoint.unixPrefix.count))) : Endpoint(place, defaultPort: nil)
        guard let endpoint, isSocket || endpoint.host.isEmpty || endpoint.host == "localhost" || endpoint.address != nil else { return nil }
        self.init(masterName: masterName, endpoint: endpoint)
    }

    /// Splits `text` at the first `=`. The path of a Unix socket may contain that character too.
    static func parts(_ text: String) -> (masterName: String?, place: String) {
        guard !text.hasPrefix(Endpoint.unixPrefix), let sign = text.firstIndex(of: "=") else { return (nil, text) }
        return (String(text[..<sign]), String(text[text.index(after: sign)...]))
    }

    package var description: String { (masterName.map { $0 + "=" } ?? "") + endpoint.description }
}
