import Bytes
import RESP

/// The rules that all RESP clients of one service on one loop share.
public final class SessionRules {
    let kinds: CommandKinds
    let builtInKinds = CommandKinds.standard
    /// Counts the clients' commands.
    let tally: CommandTally
    let limits: RESPLimits
    let authentication: ClientAuthentication?
    /// The most commands of one client in flight; more must wait.
    let inFlightMax: Int
    /// Whether clients stay connected when their link is lost, so that requests are kept until they are answered.
    let keepsClients: Bool
    /// The most bytes kept of a pinned client's unanswered requests, and as many of its subscriptions' names.
    let clientMemoryBytes: Int
    /// The longest time in flight of a read that may run again when its link is lost, in milliseconds.
    let rerunAgeMax: Int
    let records = ClientRecordReserve()
    let libraries = ClientLibraries()
    let transactions: TransactionTrust
    let scripts: ShortScripts
    let knownLinkIDs: KnownLinkIDs
    let newcomers: NewcomerWindow
    /// Gets the requests of each step that is planned, because later stages need them.
    let run: RequestRun
    /// The most requests that the next step may take. Lowered for a client whose rate is limited.
    public var allowance = Int.max
    /// Returns whether a client may take a link of its own that it could do without.
    public var hasRoomForLinks: (_ identity: Int) -> Bool = { _ in false }
    /// Returns whether there is memory to keep a copy of a large request, for a failover.
    public var hasRoomForCopies: () -> Bool = { true }
    /// Returns `redis.scripts_declare_keys`.
    public var scriptsDeclareKeys: () -> Bool = { false }
    /// Returns whether an address leads to the clients' master; nil while that is being found out.
    public var leadsToMaster: (Endpoint) -> Bool? = { _ in false }

    /// - Parameter authentication: nil if the proxy has no password for clients; AUTH then goes to Redis.
    public init(
        kinds: CommandKinds = .standard, tally: CommandTally = CommandTally(), knownLinkIDs: KnownLinkIDs = KnownLinkIDs(),
        newcomers: NewcomerWindow = NewcomerWindow(), limits: RESPLimits, authentication: ClientAuthentication?, inFlightMax: Int = 1024,
        keepsClients: Bool = true, clientMemoryBytes: Int = 1 << 20, rerunAgeMax: Int = .max,
        transactions: TransactionTrust = TransactionTrust(isPossible: false), scripts: ShortScripts = ShortScripts(), run: RequestRun = RequestRun()
    ) {
        self.run = run
        self.kinds = kinds
        self.tally = tally
        self.knownLinkIDs = knownLinkIDs
        self.newcomers = newcomers
        self.limits = limits
        self.authentication = authentication
        self.inFlightMax = inFlightMax
        self.keepsClients = keepsClients
        self.clientMemoryBytes = clientMemoryBytes
        self.rerunAgeMax = rerunAgeMax
        self.transactions = transactions
        self.scripts = scripts
    }
}
