import Bytes
import RESP
import Servers

/// Remembers whether a master has the ``RestorePermit``. With `replica-serve-stale-data no`, the replicas do not tell once the master is gone.
///
/// Only a master that has this setting itself is asked, because each question counts as a miss in its statistics.
final class PermitWitness {
    private let tag: () -> String
    private var interest: ServerInterest?
    private var hidesStaleData: Bool = false
    private var isSettingWithheld: Bool = false
    /// The reply of the round in flight.
    private var reply: Bool?
    /// The master's last word; nil if it has not been asked.
    private(set) var isGiven: Bool?
    /// Whether only the word of this process counts; nil for that of any. A backup lacks the key.
    private let processID: String?

    init(_ context: WatchContext, _ master: Endpoint, processID: String? = nil, tag: @escaping () -> String) {
        self.tag = tag
        self.processID = processID
        interest = context.observers.observe(master, []) { [weak self] in self?.observed($0) }
        prepareQuestion()
        interest?.ask()
    }

    func close() { interest.take()?.cancel() }

    private func observed(_ event: ServerInterest.Event) {
        if case .answered(let report, _) = event, let reply, processID == nil || report.identity?.processID == processID { isGiven = reply }
        if case .overdue = event { return }
        reply = nil
        if isSettingWithheld { close() } else { prepareQuestion() }
    }

    private func prepareQuestion() {
        interest?.intervalMilliseconds = hidesStaleData ? Pace.permit : Pace.checkup
        let permit = ScriptedQuestions.line("EXISTS", RestorePermit.key(tag: hidesStaleData ? tag() : "")) { [weak self] in
            self?.reply = RestorePermit.isGiven(by: $0)
        }
        let setting = ScriptedQuestions.line("CONFIG", "GET", "replica-serve-stale-data") { [weak self] in
            self?.hidesStaleData = $0.elements?.last?.text == "no"
            self?.isSettingWithheld = $0.isWithheld
        }
        interest?.commands = [hidesStaleData ? permit : setting]
    }
}
