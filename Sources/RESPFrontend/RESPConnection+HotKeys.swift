import Bytes
import Cache
import EventLoop
import RESP
import Upstream

/// Reads that are answered from memory.
extension RESPConnection {
    /// Sends the `count` requests in `range` of the input over the shared link, unless the first ones are answered from memory. Returns where
    /// the next request begins.
    func share(_ input: UnsafeRawBufferPointer, _ range: Range<Int>, count: Int, reads: Int) -> (next: Int, StepResult) {
        let requests = UnsafeRawBufferPointer(rebasing: input[range])
        if reads > 0, session.inFlight == 0, let hotKeys = pool.hotKeys(of: service),
            let (answered, result) = answerFromMemory(requests.bindMemory(to: UInt8.self).span, hotKeys)
        {
            return (range.lowerBound + answered, result)
        }
        if reads == 1, count == 1, pool.cluster != nil, splitRead(requests.bindMemory(to: UInt8.self).span) { return (range.upperBound, .done) }
        return (range.upperBound, share(requests, .commands(count), reads: reads))
    }

    /// Answers the first requests from memory. Returns how many bytes they have; nil if the first one must be sent.
    private func answerFromMemory(_ requests: Span<UInt8>, _ hotKeys: HotKeys) -> (byteCount: Int, StepResult)? {
        let client = dispatchClient(session.state)
        guard !isRefusing, !session.isRerunning, dispatcher.acceptingLink(at: pool, for: client) != nil else { return nil }
        var offset = 0
        while offset < requests.count {
            // The rest is sent to Redis, whose replies wait while the client does not read.
            if let socket, socket.unsentBytes > context.comfortableOutputBytes { break }
            let rest = requests.extracting(offset..<requests.count)
            guard let frame = RequestScanner.wholeRequest(rest, limits: .checkedBefore) else { break }
            switch hotKeys.answer(rest.extracting(0..<frame.byteCount), frame, session.state, for: owner) {
            case .reply(let reply, _):
                if isWaiting { stopWaiting() }
                context.counters.commands &+= 1
                pool.tally.sentRun(1, reads: 1)
                reply.withUnsafeBytes { send($0) }
                offset += frame.byteCount
            case .ask: return offset > 0 ? (offset, .done) : nil
            case .wait:
                if offset > 0 { return (offset, .done) }
                waitForLink()
                return (0, .waits)
            }
        }
        return offset > 0 ? (offset, .done) : nil
    }

    /// Notes that replies on the own link have arrived: what is remembered of the keys is outdated before the client gets them.
    func noteTouchedKeys() { for key in own?.touched.keys ?? [] { KeyVersions.shared.changed(key) } }

    func writesWereOverlooked() {
        dispatcher.link?.writesWereOverlooked()
        own?.touched.insert(.any)
    }
}
