import Bytes
import RESP
import Servers

/// Remembers whether a master has the ``RestorePermit``. With `replica-serve-stale-data no`, the replicas do not tell once the master is gone.
///
/// Only a master that has this setting itself is asked, because each question counts as a miss in its statistics.
final class PermitWitness {
    private let tag: () -> String
    private var interest: ServerInterest?
    /// Reads the surveys that others ask for; nil if the master is asked whether its data change or not.
    private var surveys: ServerInterest?
    private var dataVersion: [String?] = []
    /// Whether the data have changed since the last question.
    private var isOutdated: Bool = true
    private var hidesStaleData: Bool = false
    private var isSettingWithheld: Bool = false
    /// The reply of the round in flight.
    private var reply: Bool?
    /// The master's last word; nil if it has not been asked.
    private(set) var isGiven: Bool?
    /// Whether only the word of this process counts; nil for that of any. A backup lacks the key.
    private let processID: String?

    /// - Parameter awaitsChanges: whether to ask only after a survey has shown a write, so that an idle master gets no question.
    init(_ context: WatchContext, _ master: Endpoint, processID: String? = nil, awaitsChanges: Bool = false, tag: @escaping () -> String) {
        self.tag = tag
        self.processID = processID
        interest = context.observers.observe(master, []) { [weak self] in self?.observed($0) }
        if awaitsChanges {
            surveys = context.observers.observe(master, .replication) { [weak self] in self?.surveyed($0) }
        }
        prepareQuestion()
        interest?.ask()
    }

    func close() {
        interest.take()?.cancel()
        surveys.take()?.cancel()
    }

    private func surveyed(_ event: ServerInterest.Event) {
        guard case .answered(let report, _) = event else { return }
        // A snapshot resets the count of changes.
        let version: [String?] = [report.information["rdb_changes_since_last_save:"], report.information["rdb_last_save_time:"]]
        guard exchange(&dataVersion, with: version) != version else { return }
        isOutdated = true
        adaptPace()
    }

    private func adaptPace() {
        // The expiry of a key counts as no change.
        let isDue: Bool = surveys == nil || isOutdated || isGiven == true
        interest?.intervalMilliseconds = !isDue ? nil : hidesStaleData ? Pace.permit : Pace.checkup
    }

    private func observed(_ event: ServerInterest.Event) {
        if case .answered(let report, _) = event, let reply, processID == nil || report.identity?.processID == processID { isGiven = reply }
        if case .overdue = event { return }
        reply = nil
        if isSettingWithheld { close() } else { prepareQuestion() }
    }

    private func prepareQuestion() {
        adaptPace()
        let permit = ScriptedQuestions.line("EXISTS", RestorePermit.key(tag: hidesStaleData ? tag() : "")) { [weak self] in
            self?.reply = RestorePermit.isGiven(by: $0)
            self?.isOutdated = false
        }
        let setting = ScriptedQuestions.line("CONFIG", "GET", "replica-serve-stale-data") { [weak self] in
            self?.hidesStaleData = $0.elements?.last?.text == "no"
            self?.isSettingWithheld = $0.isWithheld
            self?.isOutdated = self?.hidesStaleData ?? false
        }
        interest?.commands = [hidesStaleData ? permit : setting]
    }
}
