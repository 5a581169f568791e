import EventLoop
import Servers

/// What one part of the watch wants to know of a server, and how often. It lasts until ``cancel()``.
package final class ServerInterest {
    package enum Event {
        /// The answers of a round that covers the topics, whoever has asked for that round.
        case answered(ServerReport, from: SocketAddress)
        /// No reply has come for another `redis.probe_timeout`. The question stands.
        case overdue
        /// The connection has ended, and the observer asks again on a new one.
        case interrupted
        /// The server is unreachable, for this reason.
        case lost(ServerFailure)
    }

    package let observer: ServerObserver
    var topics: ServerReport.Topics
    /// The time between two reports; nil for reports on request only.
    var intervalMilliseconds: Int? { didSet { if intervalMilliseconds != oldValue { observer.schedule() } } }
    /// Commands for the next round. They are sent at most once.
    package var commands: ScriptedQuestions.Script = []
    /// The ``ServerReport/connectionNumber`` without which the commands are dropped; nil for any.
    var connectionNumber: Int?
    /// Whether the round in flight was begun for this interest.
    private(set) var isAsked = false
    /// Whether the server has answered since this interest began, or since the last ``askAfresh()``.
    private var isServed = false
    private var isRequested = false
    /// Whether the round in flight is recent enough.
    private var acceptsRound = false
    private var servedAt: Int
    private var handler: ((Event) -> Void)?

    init(_ observer: ServerObserver, _ topics: ServerReport.Topics, now: Int, _ handler: @escaping (Event) -> Void) {
        self.observer = observer
        self.topics = topics
        self.handler = handler
        servedAt = now
    }

    package var isWaiting: Bool { isAsked || isRequested }

    /// The server's record; nil until the server has answered this interest.
    var record: ServerRecord? { isServed ? observer.record : nil }

    /// Whether the server has answered or failed to.
    var hasOutcome: Bool { isServed || observer.failure != nil }

    /// Requests a report, unless one is on its way. The handler is never called before this has returned.
    func ask() { if !isWaiting { request() } }

    /// Requests a report, and ignores the answers to questions that have been sent already.
    package func askAfresh() {
        isServed = false
        request()
    }

    private func request() {
        acceptsRound = false
        isAsked = false
        isRequested = true
        observer.schedule()
    }

    package func cancel() {
        handler = nil
        observer.remove(self)
    }

    // MARK: For the observer

    /// When the next round is needed, in monotonic milliseconds; nil for never.
    var dueAt: Int? { isWaiting ? 0 : intervalMilliseconds.map { servedAt + Pace.jittered($0, by: observer.jitter) } }

    func join(_ round: inout ObserverQuestions.Round) {
        acceptsRound = true
        guard let dueAt, dueAt <= round.now else { return }
        isAsked = true
        isRequested = false
        round.topics.formUnion(topics)
        let script = exchange(&commands, with: [])
        if let connectionNumber { round.boundCommands[connectionNumber, default: []] += script } else { round.commands += script }
    }

    func deliver(_ event: Event, now: Int) {
        switch event {
        case .answered(let report, _):
            guard acceptsRound, report.topics.contains(topics), isAsked || !topics.isEmpty else { return }
            isAsked = false
            isServed = true
            servedAt = report.askedAt
        case .lost:
            isAsked = false
            isRequested = false
            servedAt = now
        case .interrupted: isRequested = isRequested || intervalMilliseconds != nil
        case .overdue: break
        }
        handler?(event)
    }
}
