import Bytes
import Diagnosis
import EventLoop
import Logging
import Logs
import Servers

/// Logs problems with sentinels. Each is a warning once, with the setting to check. Its repeats are counted at `debug`.
struct SentinelTroubles {
    /// How often a persistent problem is logged, in milliseconds.
    private static let reminderMilliseconds = 10_000
    private static let textMax = 400

    private struct Trouble {
        var words: String
        /// Nil if the words say just what has happened.
        var cause: ContactFault?
        var loggedAt: Int
        var repetitions = 0
    }

    private var standing: [Endpoint: Trouble] = [:]
    private var unknownMasters: [String: String] = [:]
    private var unresolvedWords: String?
    /// Limits the lines about sentinels that come and go or keep changing their errors.
    private var pace = LinePace(linesMax: 10, milliseconds: 10_000)

    /// Records why a sentinel cannot be used. Returns whether a new problem was logged.
    mutating func note(_ sentinel: SentinelConnection, _ failure: ServerFailure, _ context: WatchContext) -> Bool {
        let (address, now) = (sentinel.address, context.loop.nowMilliseconds)
        let cause = ContactFault(failure, context.sentinelContact.unproven(sentinel.identity == nil, isAnnounced: sentinel.peer != nil))
        let words = String((cause?.description ?? failure.description).prefix(Self.textMax))
        if var trouble = standing[address], trouble.words == words || (trouble.cause != nil && (cause == nil || failure.isConsequence)) {
            trouble.repetitions += 1
            if now - trouble.loggedAt >= Self.reminderMilliseconds {
                context.log.debug(
                    "sentinel still not usable", metadata: ["sentinel": "\(address)", "error": "\(trouble.words)", "times": "\(trouble.repetitions)"])
                (trouble.loggedAt, trouble.repetitions) = (now, 0)
            }
            standing[address] = trouble
            return false
        }
        // A sentinel that dies first closes its connections, and then refuses new ones.
        let isSameOutage: Bool = standing[address] != nil && failure.isAboutReach
        standing[address] = Trouble(words: words, cause: cause, loggedAt: now)
        guard pace.takes(now: now) else { return false }
        var metadata: Logger.Metadata = ["sentinel": "\(address)", "error": "\(words)"]
        if cause != nil, !failure.isConsequence { metadata["words"] = "\(failure.description.prefix(Self.textMax))" }
        context.log.log(level: isSameOutage ? .debug : .warning, "sentinel not usable", metadata: metadata)
        return true
    }

    /// Records that the sentinels don't monitor the master `name`, but only `known`.
    mutating func unknownMaster(_ name: String, known: [String], _ context: WatchContext) {
        let words = ContactFault.unknownMaster(name, known: known)
        guard unknownMasters.updateValue(words, forKey: name) != words, pace.takes(now: context.loop.nowMilliseconds) else { return }
        context.log.warning("master not found", metadata: ["master": "\(name)", "error": "\(words)"])
    }

    /// Records that a configured name could not be resolved.
    mutating func unresolved(_ endpoint: Endpoint, _ text: String, _ context: WatchContext) {
        let words = ContactFault(.unresolved, context.sentinelContact.unproven(true))?.description ?? text
        unresolvedWords = "\(endpoint): \(words)"
        context.log.warning("sentinel name not resolved", metadata: ["sentinel": "\(endpoint)", "error": "\(words)", "words": "\(text)"])
    }

    /// Records that the sentinel answers. Returns whether the end of a problem should be logged.
    mutating func ended(_ address: Endpoint, _ context: WatchContext) -> Bool {
        unresolvedWords = nil
        return standing.removeValue(forKey: address) != nil && pace.takes(now: context.loop.nowMilliseconds)
    }

    mutating func keep(_ addresses: [Endpoint]) { standing = standing.filter { addresses.contains($0.key) } }

    /// Returns why the sentinel at `address` cannot be used; nil if no problem is known.
    func words(of address: Endpoint) -> String? { standing[address]?.words }

    func fault(of address: Endpoint) -> ContactFault? { standing[address]?.cause }

    /// Returns the most likely reason why the master was not found.
    func words(masterName: String) -> String? {
        if let words = unknownMasters[masterName] { return words }
        if let cause = standing.values.filter({ $0.cause != nil }).map(\.words).min() { return cause }
        return standing.values.map(\.words).min() ?? unresolvedWords
    }
}
