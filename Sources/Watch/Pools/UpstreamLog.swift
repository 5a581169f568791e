import Bytes
import Diagnosis
import Logging
import Servers

/// Logs what is wrong with the servers of a ``FixedUpstream``, without repeating itself.
struct UpstreamLog {
    /// How often a persistent problem is logged.
    private static let reminderMilliseconds = 10_000

    private let context: WatchContext
    private var troubles: [Endpoint: (words: String, loggedAt: Int)] = [:]
    private var roleWarnings: [Endpoint: String] = [:]
    private var unknownRoles: Set<Endpoint> = []

    init(_ context: WatchContext) { self.context = context }

    /// Logs why a server cannot be used: each reason once, and its repeats at `debug`. Returns the words if it has logged them.
    mutating func noteTrouble(of server: Endpoint, _ failure: ServerFailure) -> String? {
        let now = context.loop.nowMilliseconds
        let contact = context.serverContact.unproven(context.observers[server]?.address == nil)
        let words = ContactFault(failure, contact)?.description ?? failure.description
        if let last = troubles[server], last.words == words, now - last.loggedAt < Self.reminderMilliseconds { return nil }
        let level: Logger.Level = troubles[server]?.words == words ? .debug : .warning
        troubles[server] = (words, now)
        context.log.log(level: level, "upstream does not answer", metadata: ["upstream": "\(server)", "error": "\(words)", "words": "\(failure)"])
        return words
    }

    mutating func troubleEnded(of server: Endpoint) { troubles[server] = nil }

    mutating func noteUnknownRole(of server: Endpoint, _ error: String, isTaken: Bool) {
        guard unknownRoles.insert(server).inserted else { return }
        context.log.warning(
            "the upstream does not report its role; let redis.user call ROLE, INFO or HELLO",
            metadata: ["upstream": "\(server)", "error": "\(error)", "taken": isTaken ? "as it is" : "no"])
    }

    /// Warns of a server that is used although its role is unexpected.
    mutating func noteUse(of server: Endpoint, as role: ServerRole) {
        let words: String? =
            switch role {
            case .sentinel: role.failure.description
            case .replica: "this is a replica, which refuses writes"
            case .undisclosed: context.passwordAdvice
            case .master, .refused: nil
            }
        guard exchange(&roleWarnings[server], with: words) != words, let words else { return }
        context.log.warning("the upstream is used although its role is not confirmed", metadata: ["upstream": "\(server)", "error": "\(words)"])
    }
}
