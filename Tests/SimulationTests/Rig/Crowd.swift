import TestSupport

/// The clients of a ``Storm``. Each sends by its habits until it is told to stop, and another one takes the place of each that leaves.
final class Crowd {
    private enum Role {
        /// It only pipelines and waits.
        case plain
        case drawn(ClientHabits.Way, timesOut: Bool)
        /// It has a user of its own, and often needs a link to itself.
        case worker
        case visitor
        case impatient
        case busy(ClientHabits.Way)
    }

    private static let busyPauseMilliseconds = 40
    private static let unansweredMax = 20
    /// A busy client has caught up if it has waited no longer than this for any reply.
    private static let usualLagMilliseconds = 150

    private(set) var clients: [ModelClient] = []
    private unowned let world: World
    private unowned let proxy: VirtualProxy
    private let roles: [Role]
    private var isSending = true

    init(_ world: World, _ proxy: VirtualProxy, hasImpatientClient: Bool) {
        self.world = world
        self.proxy = proxy
        let ways: [ClientHabits.Way] = [.resp, .resp, .http, .webSocket]
        let busyWays: [ClientHabits.Way] = [.resp, .resp, .webSocket, .http2]
        roles =
            [.plain, .plain] + ways.map { .drawn($0, timesOut: false) } + ways.map { .drawn($0, timesOut: true) }
            + [.worker, .visitor, .busy(busyWays[Int(world.seed % UInt64(busyWays.count))])] + (hasImpatientClient ? [.impatient] : [])
        clients = roles.map(newClient)
    }

    private var timeline: Timeline { world.timeline }

    /// The user of each client, once for each request that the client can have alone on a link.
    var users: [String?] { clients.flatMap { Array(repeating: $0.habits.user, count: $0.habits.isOrdered ? 1 : HTTP2Way.streamsMax) } }
    var isAllAnswered: Bool { clients.allSatisfy { !$0.isOpen || $0.unansweredCount == 0 } }

    func start() {
        for index in clients.indices {
            keepSending(index)
        }
    }

    func stopSending() { isSending = false }

    func sendAtOnce() {
        for client in clients where client.isOpen {
            client.sendAnything()
        }
    }

    func leave(_ client: ModelClient) { client.leave(by: timeline.random.chance(70) ? .fin : .reset) }

    /// Returns the clients that still await a reply from before `time`, and the busy ones that lag behind.
    func stragglers(since time: Int) -> [ModelClient] {
        clients.filter { client in
            let answeredUpTo = client.habits.pace == .busy ? max(time, timeline.now - Self.usualLagMilliseconds) : time
            return client.oldestUnansweredAt.map { $0 < answeredUpTo } ?? false
        }
    }

    private func newClient(_ role: Role) -> ModelClient {
        var habits: ClientHabits
        switch role {
        case .plain: habits = ClientHabits()
        case .drawn(let way, let timesOut): habits = ClientHabits(way, drawnBy: &timeline.random, timesOut: timesOut)
        case .worker: habits = ClientHabits(user: "jobs", goesStepByStep: true)
        case .visitor: habits = ClientHabits(pace: .visitor, user: "web", goesStepByStep: true)
        case .impatient:
            habits = ClientHabits(.resp, drawnBy: &timeline.random, timesOut: false)
            habits.givesUp = true
        case .busy(let way):
            habits = ClientHabits(way, drawnBy: &timeline.random, timesOut: false)
            habits.pace = .busy
            habits.goesStepByStep = false
        }
        let client = world.client(of: proxy, habits: habits)
        timeline.note("client\(client.number) connects: \(habits)")
        return client
    }

    private func keepSending(_ index: Int) {
        guard isSending else { return }
        if clients[index].hasTimedOut || clients[index].hasFinishedVisit {
            leave(clients[index])
        }
        if !clients[index].isOpen {
            clients[index] = newClient(roles[index])
        }
        let client = clients[index]
        if client.habits.pace == .busy || client.unansweredCount < Self.unansweredMax {
            client.sendAnything()
        }
        let pause: Int =
            switch roles[index] {
            case .busy: Self.busyPauseMilliseconds
            case .worker, .visitor: timeline.random.number(0...60)
            case .plain, .drawn, .impatient: timeline.random.number(0...150)
            }
        timeline.after(pause) { [self] in keepSending(index) }
    }
}
