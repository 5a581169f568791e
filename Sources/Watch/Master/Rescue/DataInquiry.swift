import Bytes
import Durability
import Forwarding
import RESP
import Servers

/// Asks one server what a rescue needs to know of its data.
final class DataInquiry {
    struct Testimony {
        var information = ServerInformation()
        /// Nil if the server answers no reads.
        var allowsRestore: Bool?
        /// Nil if the server does not tell them.
        var markers: MarkerTimes?
        /// Whether it will tell them later.
        var areMarkersPostponed = false
    }

    enum Event {
        case answered(Testimony)
        case silent
        case gone

        var testimony: Testimony? { if case .answered(let testimony) = self { testimony } else { nil } }
    }

    private unowned let context: WatchContext
    private var interest: ServerInterest?
    private var askedAt = Int.min / 2
    private var script: ScriptedQuestions.Script = []
    /// The replies of the round in flight; nil until the first has come.
    private var draft: Testimony?

    init(_ context: WatchContext, _ server: Endpoint, _ handler: @escaping (Event) -> Void) {
        self.context = context
        interest = context.observers.observe(server, .information) { [unowned self] event in
            switch event {
            case .answered(let report, _):
                guard var testimony = draft.take() else { return }
                testimony.information = report.information
                handler(.answered(testimony))
            case .overdue: handler(.silent)
            case .lost(let failure):
                draft = nil
                handler(failure.kind == .timedOut || interest?.observer.isOverdue == true ? .silent : .gone)
            case .interrupted:
                // A change of role ends the connection. The observer asks again, but sends commands only once.
                draft = nil
                interest?.commands = script
            }
        }
    }

    func close() { interest.take()?.cancel() }

    /// Asks, unless the last question is open or younger than `milliseconds`.
    ///
    /// - Parameters:
    ///   - permitTag: the hash tag of the ``RestorePermit``.
    ///   - markerTag: that of the markers; nil if there are none.
    func ask(atMostEvery milliseconds: Int, permitTag: String, markerTag: String?) {
        // A replica of a cluster would redirect the reads.
        script = permitTag.isEmpty ? [] : [ScriptedQuestions.line("READONLY")]
        script.append(
            ScriptedQuestions.line("EXISTS", RestorePermit.key(tag: permitTag)) { [weak self] in
                self?.draft = Testimony(allowsRestore: RestorePermit.isGiven(by: $0))
            })
        if let markerTag {
            script.append(({ [weak self] in self?.markersRead($0) }, [OwnCommand.spelled("EVAL_RO")] + MarkerTimes.arguments(tag: markerTag)))
        }
        askAgain(atMostEvery: milliseconds)
    }

    func askAgain(atMostEvery milliseconds: Int) {
        guard let interest, !interest.isWaiting, context.loop.nowMilliseconds - askedAt >= milliseconds else { return }
        askedAt = context.loop.nowMilliseconds
        interest.commands = script
        interest.ask()
    }

    private func markersRead(_ reply: ReplyValue) {
        draft?.markers = MarkerTimes(reply)
        draft?.areMarkersPostponed = [.loading, .clusterDown, .tryAgain].contains(reply.errorCode)
    }
}
