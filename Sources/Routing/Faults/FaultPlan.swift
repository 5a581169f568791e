import Access
import Bytes

/// Faults that a service injects into its answers, to test how clients cope with them.
public struct FaultPlan: Sendable, Equatable {
    public struct Fault: Sendable, Equatable {
        public enum Kind: Sendable {
            /// The command does not run, and an error is the answer.
            case error
            /// The answer comes later.
            case delay
            /// The command does not run, and the client is disconnected.
            case reset
            /// The command does not run, and is never answered.
            case blackhole
        }

        public let kind: Kind
        /// How often it is injected, in millionths.
        public let frequency: Int
        /// How much later the answer comes.
        public let delayMilliseconds: Int
        /// In lower case, subcommands as `client|kill`; empty for all.
        public let commands: Set<String>

        /// The keys, users and clients that it is for; nil for all.
        public let scope: Scope?
        /// Its place in the list that the plan was made of.
        public fileprivate(set) var index = 0

        public init(_ kind: Kind, frequency: Int, delayMilliseconds: Int, commands: Set<String>, scope: Scope? = nil) {
            (self.kind, self.frequency, self.delayMilliseconds, self.commands, self.scope) = (kind, frequency, delayMilliseconds, commands, scope)
        }

        /// Returns whether it may hit the command `name`: in lower case, a subcommand as `client|kill`.
        public func isFor(_ name: String) -> Bool {
            !FaultPlan.spared.contains(name) && (commands.isEmpty || commands.contains(name) || commands.contains(FaultPlan.container(of: name)))
        }
    }

    /// What a fault is for, apart from commands. All that is given must apply.
    public struct Scope: Sendable, Equatable {
        /// The beginning of a key; empty for any.
        public let prefix: [UInt8]
        /// The pool of a key; nil for any.
        public let pool: Int?
        /// The user that the client has logged in as; nil for any.
        public let user: String?
        /// Where the client is; empty for anywhere.
        public let addresses: [CIDRRange]

        /// Returns nil if nothing is given.
        public init?(prefix: [UInt8], pool: Int?, user: String?, addresses: [CIDRRange]) {
            guard !prefix.isEmpty || pool != nil || user != nil || !addresses.isEmpty else { return nil }
            (self.prefix, self.pool, self.user, self.addresses) = (prefix, pool, user, addresses)
        }

        /// Whether it is only for commands with certain keys.
        public var isAboutKeys: Bool { !prefix.isEmpty || pool != nil }

        /// Returns whether it is about the client with this user and address; nil for the proxy itself.
        public func includes(client: @autoclosure () -> (user: String, address: String)?) -> Bool {
            guard user != nil || !addresses.isEmpty else { return true }
            guard let client = client(), user ?? client.user == client.user else { return false }
            return addresses.isEmpty
                || Endpoint(client.address, defaultPort: nil)?.address.map { ip in addresses.contains { $0.contains(ip) } } == true
        }

        public func includes(_ key: Span<UInt8>, _ map: ShardMap) -> Bool {
            guard key.count >= prefix.count, key.extracting(0..<prefix.count).isEqual(to: prefix.span) else { return false }
            return pool == nil || map.routes?.pool(of: key) == pool
        }
    }

    /// Those for certain commands first.
    public let faults: [Fault]

    /// Returns nil if there is nothing to inject.
    public init?(_ faults: [Fault]) {
        var faults = faults
        for index in faults.indices { faults[index].index = index }
        let possible = faults.filter { $0.frequency > 0 }
        guard !possible.isEmpty else { return nil }
        self.faults = possible.filter { !$0.commands.isEmpty } + possible.filter(\.commands.isEmpty)
    }

    /// Returns the fault that hits a command. Their frequencies add up: one draw decides between all.
    ///
    /// - Parameters:
    ///   - name: in lower case, a subcommand as `client|kill`.
    ///   - draw: random, from 0 to 999,999.
    ///   - applies: whether the command is in the scope of a fault.
    public func fault(for name: String, draw: Int, applies: (Scope) -> Bool = { _ in false }) -> Fault? {
        var rest = draw
        for fault in faults where fault.isFor(name) {
            if let scope = fault.scope, !applies(scope) { continue }
            if rest < fault.frequency { return fault }
            rest -= fault.frequency
        }
        return nil
    }

    private static func container(of name: String) -> String { name.firstIndex(of: "|").map { String(name[..<$0]) } ?? name }

    /// Without these, no client gets as far as to be tested.
    private static let spared: Set = ["auth", "hello", "ping", "quit", "reset"]

    /// The answer in place of a command's own.
    public static let reply = Array("-Fault Injected: Error\r\n".utf8)
}
