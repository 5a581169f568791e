import Forwarding
import Gateway
import RESP
import Upstream

/// Reads that are answered from memory.
extension HTTPConnection {
    func writesWereOverlooked() { link?.writesWereOverlooked() }

    /// Answers a read from memory. Returns false if it must wait, and nil if it must be sent.
    @inline(__always) func answerFromMemory(_ command: borrowing GatewayCommand, _ client: Dispatcher.Client) -> Bool? {
        guard let hotKeys = pool.hotKeys(of: service), inFlight.isEmpty, let link = dispatcher.acceptingLink(at: pool, for: client) else {
            return nil
        }
        return answer(command, from: hotKeys, link)
    }

    private func answer(_ command: borrowing GatewayCommand, from hotKeys: HotKeys, _ link: SharedLink) -> Bool? {
        let request = command.arguments.span
        guard let frame = RequestScanner.wholeRequest(request, limits: .checkedBefore) else { return nil }
        switch hotKeys.answer(request, frame, link.state, for: owner) {
        case .ask: return nil
        case .wait:
            waitForMaster()
            return false
        case .reply(let reply, let age):
            stopWaiting()
            context.counters.countHTTPCommands(1)
            pool.tally.sentRun(1, reads: 1)
            inFlight.append(command.presentation.reading(true).fromMemory(age: age), &http.presentationReserve)
            reply.withUnsafeBytes { received($0, completing: 1, from: link) }
            return true
        }
    }
}
