import Bytes
import Leadership
import RESP
import Servers

/// Takes the testimony of one replica, and changes its role on the same connection.
///
/// Whoever changes a role ends all other connections there. So an order that rests on outdated evidence never arrives.
final class ReplicaInquiry {
    /// How far the connection has shown that a role change would work on it.
    private enum Trial { case untried, takesTransactions, over }

    let endpoint: Endpoint
    private var interest: ServerInterest?
    /// The hash tag of the ``RestorePermit``; nil outside of a cluster.
    private let clusterTag: String?
    private var trial = Trial.untried
    private var refusal: ServerFailure?
    private var allowsRestore: Bool? = false
    private var connectionNumber = 0
    private var testified: ((ReplicaTestimony?) -> Void)?
    private var obeyed: ((ReplyValue?) -> Void)?
    private var lastReply: ReplyValue?

    init(_ context: WatchContext, _ endpoint: Endpoint, clusterTag: String?) {
        self.endpoint = endpoint
        self.clusterTag = clusterTag
        interest = context.observers.observe(endpoint, .replication) { [unowned self] in observed($0) }
    }

    func close() {
        testified = nil
        obeyed = nil
        interest.take()?.cancel()
    }

    /// - Parameter done: gets nil if the server tells nothing of use.
    func ask(_ done: @escaping (ReplicaTestimony?) -> Void) {
        testified = done
        obeyed = nil
        sendQuestions()
    }

    /// Sends `commands`, unless the connection of the last testimony has ended.
    ///
    /// - Parameter done: gets the reply to the last command; nil if there is none.
    func order(_ commands: [[String]], _ done: @escaping (ReplyValue?) -> Void) {
        testified = nil
        obeyed = done
        lastReply = nil
        let last = ScriptedQuestions.lines(commands.suffix(1)) { [weak self] in self?.lastReply = $0 }
        send(ScriptedQuestions.lines(commands.dropLast()) + last, isBound: true)
    }

    private func send(_ script: ScriptedQuestions.Script, isBound: Bool) {
        interest?.commands = script
        interest?.connectionNumber = isBound ? connectionNumber : nil
        interest?.askAfresh()
    }

    private func sendQuestions() {
        // A replica of a cluster would redirect the read.
        var script = clusterTag == nil ? [] : [ScriptedQuestions.line("READONLY")]
        script.append(
            ScriptedQuestions.line("EXISTS", RestorePermit.key(tag: clusterTag ?? "")) { [weak self] in
                self?.allowsRestore = RestorePermit.isGiven(by: $0)
            })
        if clusterTag == nil, trial != .over {
            trial = .untried
            refusal = nil
            script += ScriptedQuestions.lines(SentinelProtocol.emptyTransaction) { [weak self] in self?.noteRefusal($0) }
        }
        send(script, isBound: false)
    }

    /// Outside of a transaction the samples would run, so this follows only after an empty one has worked.
    private func tryRoleChange() {
        trial = .takesTransactions
        let samples = ScriptedQuestions.lines(SentinelProtocol.roleChangeSamples) { [weak self] in self?.noteRefusal($0) }
        send([ScriptedQuestions.line("MULTI")] + samples + ScriptedQuestions.lines(SentinelProtocol.failingEnd), isBound: true)
    }

    /// A loading server refuses REPLICAOF only for now.
    private func noteRefusal(_ reply: ReplyValue) { if reply.isWithheld { refusal = refusal ?? reply.failure } }

    private func observed(_ event: ServerInterest.Event) {
        switch event {
        case .answered(let report, _):
            if let obeyed = obeyed.take() { return obeyed(lastReply) }
            if testified != nil { answered(report) }
        case .interrupted, .lost:
            trial = .untried
            interest?.commands = []
            obeyed.take()?(lastReply)
            if case .lost = event { end(nil) } else if testified != nil { sendQuestions() }
        case .overdue: break
        }
    }

    private func answered(_ report: ServerReport) {
        let isConnectionNew = exchange(&connectionNumber, with: report.connectionNumber) != report.connectionNumber
        if isConnectionNew, trial != .untried {
            trial = .untried
            return sendQuestions()
        }
        guard var testimony = ReplicaTestimony(endpoint, report) else { return end(nil) }
        if clusterTag == nil, trial == .untried, refusal == nil { return tryRoleChange() }
        trial = .over
        testimony.refusal = refusal
        testimony.allowsRestore = allowsRestore
        end(testimony)
    }

    private func end(_ result: ReplicaTestimony?) { testified.take()?(result) }
}

extension ReplicaTestimony {
    /// Returns nil if the server tells no role or no run id.
    init?(_ endpoint: Endpoint, _ report: ServerReport) {
        let information: ServerInformation = report.information
        guard let replication = information.replication, let identity = report.identity, let id = identity.processID else { return nil }
        self.init(endpoint, id: id, replication)
        formerOffset = information.sample.former?.offset
        priority = information.priority ?? priority
        isLoading = information.isLoading || information.isSyncing
        isShuttingDown = information.isShuttingDown
        keepsRole = identity.hasConfigurationFile
    }
}
