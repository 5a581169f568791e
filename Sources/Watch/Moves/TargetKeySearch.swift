import Bytes
import Durability
import Migration
import RESP

/// Finds out whether moved clients would see any key at the masters of a target.
final class TargetKeySearch {
    private let ended: () -> Void
    private var questions: [Endpoint: RepeatedQuestion] = [:]
    /// Nil until that is known.
    private(set) var hasKeys: Bool?
    /// Why the search has stopped without a result.
    private(set) var problem: String?

    init(_ target: WatchedPool, masters: Set<Endpoint>, _ placement: KeyPlacement, ended: @escaping () -> Void) {
        self.ended = ended
        for server in masters { questions[server] = RepeatedQuestion(target.context, server) }
        for server in masters { proceed(KeySearch(placement, ignoring: Marker.prefix), at: server) }
    }

    func close() { for question in exchange(&questions, with: [:]).values { question.close() } }

    private func proceed(_ search: KeySearch, at server: Endpoint) {
        switch search.action {
        case .ask(let command): questions[server]?.ask(command) { [unowned self] in received($0, in: search, from: server) }
        case .end(hasKeys: true): end(hasKeys: true)
        case .end(hasKeys: false):
            questions.removeValue(forKey: server)?.close()
            if questions.isEmpty { end(hasKeys: false) }
        }
    }

    private func received(_ reply: ReplyValue, in search: KeySearch, from server: Endpoint) {
        // Without the right to look, nothing disproves the record.
        guard !reply.isWithheld else { return end(hasKeys: true) }
        if let text = reply.errorText {
            problem = "\(server): \(text)"
            return close()
        }
        var next = search
        next.answered(reply)
        proceed(next, at: server)
    }

    private func end(hasKeys: Bool) {
        self.hasKeys = hasKeys
        close()
        ended()
    }
}
