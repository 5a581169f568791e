import EventLoop
import Migration
import Settings

/// Answers whether the clients will work after the cutover.
final class ClientCheck {
    /// An instance that has just read its configuration needs a moment to reach the target.
    private static let followerPolls = 10
    private static let pollMilliseconds = 100

    private let source: Source
    private let target: Target
    private let records: RunRecords
    private let ignored: Set<ClientConcern.Topic>
    private let ofOtherPools: [ClientConcern]
    /// Whether the AUTH of clients goes to Redis.
    private let passesLogins: Bool
    private var told: Set<ClientConcern> = []
    private(set) var followerCount = 0
    /// What stands against a cutover, also if a flag overrides it.
    private(set) var objections: [ClientConcern] = []

    init(_ source: Source, _ target: Target, _ records: RunRecords, _ pools: OtherPools, ignoring ignored: Set<ClientConcern.Topic>) throws {
        self.source = source
        self.target = target
        self.records = records
        self.ignored = ignored
        passesLogins = pools.settings.listen.credentials == nil && pools.settings.services.contains { $0.credentials == nil }
        ofOtherPools = try pools.concerns(source, target)
    }

    /// Whether a warning has been printed about what only the operator can judge.
    var hasDoubts: Bool { told.contains { !$0.stopsCutover } }

    /// The objections that no flag overrides, each with its flag.
    var refusals: [String] { objections.filter { !ignored.contains($0.topic) }.map { "\($0.text); or add --\($0.topic.flag)" } }

    /// Looks at the servers as they are now, and prints the new warnings.
    func examine() throws {
        let clients = ConnectedClients(try source.link.call("CLIENT", "LIST"), ownName: Source.clientName)
        let servers = try ServerComparison(source, target)
        let users = UserComparison(source: source, target: target, commands: servers.commands)
        var concerns = try followers() + ofOtherPools
        concerns += try users.concerns(about: clients, passesLogins: passesLogins)
        concerns += try servers.concerns(about: clients)
        objections = concerns.filter(\.stopsCutover)
        for concern in concerns where (!concern.stopsCutover || ignored.contains(concern.topic)) && told.insert(concern).inserted {
            Progress.say("warning: \(concern.text)")
        }
    }

    func requireNoRefusal() throws {
        guard !refusals.isEmpty else { return }
        throw Obstacle((["clients would fail after the cutover:"] + refusals).joined(separator: "\n  "))
    }

    private func followers() throws -> [ClientConcern] {
        followerCount = try records.followerCount()
        for _ in 0..<Self.followerPolls where followerCount == 0 && !ignored.contains(.followers) {
            _ = BlockingStream.readable([], waitMilliseconds: Self.pollMilliseconds)
            followerCount = try records.followerCount()
        }
        guard followerCount == 0 else { return [] }
        let text = "no instance has this moves_to, and after a cutover none serves this pool until it has moves_to; give it to each, and reload"
        return [ClientConcern(.followers, text)]
    }
}
