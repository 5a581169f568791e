import Bytes
import Cache
import Forwarding
import RESP

/// Reads keys for all clients that wait for them, over the link that clients of the same kind share. After each read, it asks how long the
/// key lives, and its fields or members.
final class KeyFetcher: InternalClient {
    private struct Reading {
        let number: Int
        /// Nil until the reply is complete.
        var value: Value?
        /// Nil unless the read is of fields or members.
        let fields: FieldExpiry?
        var namesFields: Bool = false
        /// How long the key lives, once the answer about its fields is all that is missing.
        var keyExpiry: KeyCache.Expiry?
    }

    private enum Value {
        case reply([UInt8])
        case unusable
    }

    let pool: UpstreamPool
    private let context: LoopContext
    private let state: SessionState
    private let valueBytesMax: Int
    private var owner = RequestLedger.Owner(slot: 0, generation: 0)
    private var link: SharedLink?
    private let replyEnds = ReplyEnds()
    private var awaited = FirstInFirstOut<Reading>()
    /// The received part of the next reply, and its length.
    private var partial: [UInt8] = []
    private var partialCount = 0
    /// Gets the result of each read: the reply, or nil if there is none to use.
    private let done: (_ number: Int, [UInt8]?, KeyCache.Expiry?, _ wasHeldUp: Bool) -> Void

    init(
        _ pool: UpstreamPool, _ context: LoopContext, _ state: SessionState, valueBytesMax: Int,
        _ done: @escaping (_ number: Int, [UInt8]?, KeyCache.Expiry?, _ wasHeldUp: Bool) -> Void
    ) {
        (self.pool, self.context, self.state, self.valueBytesMax, self.done) = (pool, context, state, valueBytesMax, done)
        owner = context.clients.reserve(countsAsClient: false)
        context.clients.fill(owner, self)
    }

    /// Begins a read. Returns false if it cannot be sent now.
    func fetch(_ number: Int, _ request: Span<UInt8>, key: Range<Int>) -> Bool {
        if link?.isAccepting != true {
            guard awaited.isEmpty, case .ready(let ready) = pool.sharedLinks.link(carrying: state, slot: Int(owner.slot)) else { return false }
            link = ready
        }
        guard let link, link.hasRoom else { return false }
        var requests = [UInt8](request)
        CommandWriter.append([Array("PTTL".utf8), [UInt8](request.extracting(key))], to: &requests)
        awaited.append(Reading(number: number, fields: FieldExpiry(request)))
        requests.withUnsafeBytes { link.submit($0, count: 2, for: owner) }
        return true
    }

    /// Whether no read is under way.
    var isIdle: Bool { awaited.isEmpty }

    /// Ends all reads without a result.
    func stop() {
        link?.clientLeft(owner)
        giveUp()
        _ = context.clients.remove(owner)
    }

    private func giveUp(wasHeldUp: Bool = false) {
        link = nil
        (partial, partialCount) = ([], 0)
        for reading in awaited.takeAll() { done(reading.number, nil, nil, wasHeldUp) }
    }

    // MARK: Replies

    var replyTaking: ReplyTaking { .marked(replyEnds) }

    func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {
        guard link === self.link else { return }
        var start = 0
        for end in replyEnds.offsets.prefix(count) {
            take(UnsafeRawBufferPointer(rebasing: bytes[start..<end]))
            replyEnded()
            start = end
        }
        if start < bytes.count { take(UnsafeRawBufferPointer(rebasing: bytes[start...])) }
    }

    private func take(_ bytes: UnsafeRawBufferPointer) {
        partialCount += bytes.count
        if partialCount <= valueBytesMax { partial.append(contentsOf: bytes) }
    }

    private func replyEnded() {
        let reply = partialCount <= valueBytesMax ? partial : []
        (partial, partialCount) = ([], 0)
        guard var reading = awaited.first else { return }
        guard let value = reading.value else {
            reading.value = reply.isEmpty || reply[0] == UInt8(ascii: "-") ? .unusable : .reply(reply)
            awaited.first = reading
            return
        }
        awaited.dropFirst()
        var reader = ReplyReader()
        if let ofKey = reading.keyExpiry, case .reply(let text) = value {
            let answer = ReplyValue(reply.span)
            if answer?.errorText?.hasPrefix("ERR unknown command") == true, let command = reading.fields?.command {
                pool.greetings.knownCommands[command] = false
                return done(reading.number, text, ofKey, false)
            }
            if answer?.elements != nil, let command = reading.fields?.command { pool.greetings.knownCommands[command] = true }
            return done(reading.number, text, reading.namesFields ? answer.flatMap { FieldExpiry.earliest(ofKey, $0) } : nil, false)
        }
        let expiry: KeyCache.Expiry? =
            switch reader.next(in: reply.span) {
            case .integer(-1): .never
            case .integer(-2): .gone
            case .integer(let left) where left >= 0: .milliseconds(Int(clamping: left))
            case .simpleError: .refused
            default: nil
            }
        guard case .reply(let text) = value else { return done(reading.number, nil, expiry, false) }
        let isKnown: Bool? = reading.fields.flatMap { pool.greetings.knownCommands[$0.command] }
        guard let expiry, isKnown != false, let question = reading.fields?.question(about: text) else {
            return done(reading.number, text, expiry, false)
        }
        guard question.namesFields || isKnown == nil, link?.isAccepting == true else { return done(reading.number, text, nil, false) }
        reading.keyExpiry = expiry
        reading.namesFields = question.namesFields
        awaited.append(reading)
        question.request.withUnsafeBytes { link?.submit($0, count: 1, for: owner) }
    }

    func requestsReturned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink) { if link === self.link { giveUp() } }
    func readsHandedOver(_ reads: [ReturnedRequest], from link: SharedLink) { if link === self.link { giveUp(wasHeldUp: true) } }
    /// The replies to what was sent after a refused request would be taken for others.
    func requestRefused(_ request: [UInt8], by error: [UInt8], from link: SharedLink) {
        guard link === self.link else { return }
        link.retire()
        giveUp()
    }

    // MARK: In the loop's table

    var heldBytes: Int { partial.count }
}
