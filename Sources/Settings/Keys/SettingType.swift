/// What a free text stands for. Every text is accepted, so the kind decides only which texts get a warning.
package enum TextKind: Sendable {
    /// The name of a user, a command or the like.
    case name
    /// A name in the `Host` field of a request.
    case hostName
    /// The name in a certificate.
    case serverName
    /// A zone, or a range of addresses.
    case zone
    /// The name of a key, or a prefix with a star.
    case keyPattern
    case other
}

/// The type of a setting's text.
package enum SettingType: Equatable, Sendable {
    /// Any text; empty for none.
    case text(TextKind)
    /// The path of a file; empty for none.
    case path
    /// A password, given directly or as `file:PATH` or `env:NAME`; empty for none.
    case secret
    case secrets
    case boolean
    case integer(ClosedRange<Int>)
    /// Milliseconds.
    case duration(ClosedRange<Int>)
    /// Microseconds.
    case shortDuration(ClosedRange<Int>)
    /// Bytes. Unless the setting gives 0 a meaning of its own, 0 is a limit that nothing passes.
    case size(ClosedRange<Int>, isZeroSpecial: Bool = false)
    /// How far a replica may be behind: a duration or a size.
    case lag
    /// A file mode in octal digits.
    case fileMode
    /// One of these words.
    case choice([String])
    case masterNames
    /// Several `host:port` and `unix:/path`.
    case servers(defaultPort: UInt16)
    /// Several `host:port`.
    case endpoints(defaultPort: UInt16)
    /// Several `[NAME=]address:port` and `[NAME=]unix:/path`, or `off`.
    case listeners
    /// One `address:port`, or `off`.
    case listener
    /// CIDR ranges and addresses.
    case ranges
    case texts(TextKind)
    /// Host names as in the `Host` field.
    case hostNames
    /// Several `announced=reachable` (``AddressMap``).
    case addressMap
    /// Origins of web pages, or `*`.
    case origins
    /// Rules about who may run which command (``CommandRule``).
    case rules
    /// Which pool the keys with a prefix belong to. Only read from a file.
    case routes
    /// Faults to inject. Only read from a file.
    case faults
    /// The pool that takes over, with the options of a route. Only read from a file.
    case move

    /// Whether it accepts several items, as a sequence or separated by commas.
    package var isList: Bool {
        switch self {
        case .masterNames, .servers, .endpoints, .listeners, .ranges, .texts, .hostNames, .addressMap, .origins, .rules, .secrets: true
        default: false
        }
    }

    /// Reads a duration as a setting has it; nil if `text` is none within `range`.
    package static func milliseconds(_ text: String, in range: ClosedRange<Int>) -> Int? { try? duration(range).parse(text).number }

    var isSecret: Bool { self == .secret || self == .secrets }

    /// What is expected, to complete the sentence `expected …`.
    package var expectation: String {
        switch self {
        case .text: "text"
        case .path: "the path of a file"
        case .secret: "a secret, file:PATH or env:NAME"
        case .secrets: "a list of secrets, file:PATH or env:NAME"
        case .boolean: "true or false"
        case .integer(let range): "a whole number from \(range.lowerBound) to \(range.upperBound)"
        case .duration(let range): "a duration such as 250ms, 5s\(range.contains(0) ? ", 2m or 0" : " or 2m")"
        case .shortDuration: "a duration such as 500us, 2ms or 0"
        case .size: "a size such as 64kb, 512mb, 1gb or a number of bytes"
        case .lag: "a duration such as 5s, a size such as 1mb, or 0"
        case .fileMode: "an octal file mode such as 0770"
        case .choice(let words): "one of " + words.joined(separator: ", ")
        case .masterNames: "names of letters, digits, '.', '-' and '_'"
        case .servers: "a list of host:port or unix:/path"
        case .endpoints: "a list of host:port"
        case .listeners: "a list of [NAME=]address:port or unix:/path, or off"
        case .listener: "address:port, or off"
        case .ranges: "a list of addresses and ranges such as 10.0.0.0/8"
        case .texts: "a list of texts"
        case .hostNames: "a list of host names, each perhaps with a port, such as redis.example or [::1]:7379"
        case .addressMap: "a list of announced=reachable, such as 172.18.0.2:6379=127.0.0.1:16379 or redis-0=127.0.0.1"
        case .origins: "a list of origins scheme://host[:port] without a path, or *"
        case .rules: "a list of rules such as 'ip=10.0.0.0/8 -* +get'"
        case .routes: "a list of routes such as [{prefix: \"user:\", pool: users}, {pool: main}]"
        case .move: "the name of a pool, or a mapping such as {pool: new, hash_tag: jobs, standalone: true}"
        case .faults: "a list of faults such as [{type: error, percentage: 5, commands: [GET]}]"
        }
    }

    /// The placeholder for the value in help texts.
    package var placeholder: String {
        switch self {
        case .text: "text"
        case .path: "file"
        case .secret: "secret"
        case .secrets: "secret,..."
        case .boolean: "bool"
        case .integer: "n"
        case .duration, .shortDuration: "duration"
        case .size: "size"
        case .lag: "duration|size"
        case .fileMode: "mode"
        case .choice(let words): words.joined(separator: "|")
        case .masterNames: "names"
        case .servers, .endpoints: "host:port,..."
        case .listeners: "[name=]addr:port,..."
        case .listener: "addr:port"
        case .ranges: "cidr,..."
        case .texts: "text,..."
        case .hostNames: "host,..."
        case .addressMap: "announced=reachable,..."
        case .origins: "origin,..."
        case .rules: "rule,..."
        case .routes: "routes"
        case .faults: "faults"
        case .move: "pool"
        }
    }
}
