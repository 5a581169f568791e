import Bytes
import EventLoop
import Leadership
import Servers

/// Looks at one master for the signs that its process ends, and keeps the last that it has told.
final class MasterSigns {
    private let context: WatchContext
    private let seen: (FailoverCause) -> Void
    private var interest: ServerInterest?
    private var witness: SilentWitness?
    private var processID: String?
    private var isShuttingDown = false
    /// Where the master has last answered. A pod's name can vanish before its process does.
    private(set) var place: (address: SocketAddress, serverName: String)?
    private(set) var position: StreamPosition?
    private(set) var hasConfigurationFile = true
    let permit: PermitWitness

    /// - Parameter permitTag: the hash tag of the ``RestorePermit``.
    init(_ context: WatchContext, _ master: Endpoint, permitTag: @autoclosure @escaping () -> String, seen: @escaping (FailoverCause) -> Void) {
        permit = PermitWitness(context, master, tag: permitTag)
        self.context = context
        self.seen = seen
        interest = context.observers.observe(master, .process, every: Pace.shutdownSign) { [unowned self] event in
            if case .answered(let report, let address) = event { note(report, from: address) }
        }
        interest?.ask()
    }

    func close() {
        interest.take()?.cancel()
        permit.close()
        witness.take()?.close()
    }

    private func note(_ report: ServerReport, from address: SocketAddress) {
        let information = report.information
        // A server that withholds INFO need not be asked so often.
        let isWithheld = information.refusal?.isWithheld == true
        interest?.intervalMilliseconds = isWithheld ? context.settings.redis.probeIntervalMilliseconds : Pace.shutdownSign
        guard information.refusal == nil, let serverName = interest?.observer.serverName else { return }
        if exchange(&processID, with: information.identity.processID) != processID || address != place?.address {
            place = (address, serverName)
            witness?.close()
            witness = SilentWitness(context, at: address, serverName: serverName) { [unowned self] in seen(.processEnded) }
        }
        hasConfigurationFile = information.identity.hasConfigurationFile
        position = information.isUsableMaster && report.condition != .loading ? information.position : nil
        let wasShuttingDown = exchange(&isShuttingDown, with: information.isShuttingDown)
        if isShuttingDown, !wasShuttingDown, position != nil { seen(.shutdown) }
    }
}
