import Bytes
import Settings

/// The service names that listeners refer to; nil for the default service. They don't change while the process runs.
struct ListenerNames: Sendable {
    let all: [String?]

    init(_ settings: Settings) {
        let addresses = settings.listen.addresses + settings.listen.tlsAddresses + settings.http.addresses + settings.http.tlsAddresses
        all = ([nil] + addresses.map(\.masterName)).distinct
    }

    func index(of name: String?) -> Int { all.firstIndex(of: name) ?? 0 }
}
