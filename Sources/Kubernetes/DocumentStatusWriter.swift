import EventLoop
import Logging
import Settings

/// Writes into the documents' status what became of them, one after another. Where that is not allowed, everything else goes on.
final class DocumentStatusWriter {
    private let log: Logger
    private var waiting: [DocumentVerdict] = []
    /// What was written, so that two processes that disagree do not write for ever.
    private var written: Set<DocumentVerdict> = []
    private var exchange: KubernetesExchange?
    private var hasWarned = false

    init(_ server: KubernetesServer, _ log: Logger) {
        self.log = log
        exchange = KubernetesExchange(server) { [unowned self] in happened($0) }
    }

    /// Writes the verdicts that are news. They replace those that still wait.
    func write(_ verdicts: [DocumentVerdict]) {
        written.formIntersection(verdicts)
        waiting = verdicts.filter { !$0.isKnown && !written.contains($0) }
        if !waiting.isEmpty { exchange?.connect() }
    }

    func close() { exchange?.close() }

    private func happened(_ event: KubernetesExchange.Event) {
        switch event {
        case .opened, .received(.end): writeNext()
        case .received(.head(let status, _)) where status >= 300 && !hasWarned:
            hasWarned = true
            log.notice("the status of documents is not written", metadata: ["status": "\(status)"])
        case .received, .lost: break
        }
    }

    private func writeNext() {
        guard let next = waiting.popLast() else { return exchange?.disconnect() ?? () }
        written.insert(next)
        let body = next.body(time: String(WallTime.text(milliseconds: MonotonicClock.wallMilliseconds()).prefix(19)) + "Z")
        let fields = "Content-Type: application/apply-patch+yaml\r\nContent-Length: \(body.utf8.count)\r\n"
        exchange?.send("PATCH", next.target, fields: fields, body: body)
    }
}
