import Bytes
import RESP

/// Finds the waiting requests of one client whose caller has given up; see ``CallerPatience``. Positions count all bytes that have waited.
///
///     returned requests │ input: outwaited │ younger │
///                       ▲ start            ▲ outwaitedEnd ▲ end
public struct HeldWrites {
    /// What arrives within this time counts as one.
    private static let grainMilliseconds: Int = 10

    private var arrivals: FirstInFirstOut<(end: Int, time: Int)> = FirstInFirstOut()
    private var end: Int = 0
    private var newest: (end: Int, time: Int)?
    private var outwaitedEnd: Int = 0
    /// Only input that has waited for a master is given up. At a slow server, it would run late on a direct connection too.
    private var heldEnd: Int = 0
    private var lackedMasterAt: Int = .min
    /// The requests up to here need no second look.
    private var harmlessEnd: Int = .min
    /// When the returned requests were sent; nil if no write is among them.
    private var returnedAt: Int?

    public init() {}

    public mutating func arrived(_ byteCount: Int, now: Int, patience: Int) {
        age(before: now - patience)
        if let newest, now - newest.time >= Self.grainMilliseconds {
            arrivals.append(newest)
            self.newest = nil
        }
        end += byteCount
        newest = (end, newest?.time ?? now)
    }

    public mutating func lackedMaster() { heldEnd = end }

    /// Notes when the pool last lacked a master. Call it before each arrival and each look.
    public mutating func lackedMaster(at time: Int) {
        guard time > lackedMasterAt else { return }
        lackedMasterAt = time
        lackedMaster()
    }

    public mutating func returned(_ requests: [ReturnedRequest], sentAt time: Int, _ kinds: CommandKinds) {
        lackedMaster()
        for case .resend(let bytes) in requests where KeptRequest.all(in: bytes.span).contains(where: { kinds.isPromptWrite($0.span) }) {
            returnedAt = min(returnedAt ?? time, time)
        }
    }

    /// Returns how many bytes of `input` must be refused, behind all returned requests; nil if nothing must.
    public mutating func abandonedBytes(of input: Span<UInt8>, hasReturned: Bool, now: Int, patience: Int, _ kinds: CommandKinds) -> Int? {
        age(before: now - patience)
        returnedAt = hasReturned ? returnedAt : nil
        let start: Int = end - input.count
        var offset: Int = max(start, harmlessEnd) - start
        var hasWrite: Bool = false
        while start + offset < min(outwaitedEnd, heldEnd) {
            let rest: Span<UInt8> = input.extracting(droppingFirst: offset)
            guard let byteCount = KeptRequest.frame(in: rest)?.byteCount else {
                let isLargeWrite: Bool = rest.count >= IncompleteRequests.streamedBytes && kinds.isPromptWrite(rest)
                return isLargeWrite ? input.count : hasWrite ? offset : abandonedReturned(before: now - patience)
            }
            hasWrite = hasWrite || kinds.isPromptWrite(rest.extracting(first: byteCount))
            offset += byteCount
            harmlessEnd = hasWrite ? harmlessEnd : start + offset
        }
        return hasWrite ? offset : abandonedReturned(before: now - patience)
    }

    private func abandonedReturned(before time: Int) -> Int? { returnedAt.flatMap { $0 <= time ? 0 : nil } }

    private mutating func age(before time: Int) {
        while let first = arrivals.first, first.time <= time {
            outwaitedEnd = first.end
            arrivals.dropFirst()
        }
        if let last = newest, last.time <= time {
            outwaitedEnd = last.end
            newest = nil
        }
    }
}

extension CommandKinds {
    /// Returns whether a request has an effect, and its caller expects the reply at once. Libraries wait longer for a blocking command.
    public func isPromptWrite(_ request: Span<UInt8>) -> Bool {
        guard let reach = KeyReach(request, fullTable) else { return true }
        let name: Span<UInt8> = request.extracting(reach.name)
        let publishes: Bool = ASCII.equalsIgnoringCase(name, "PUBLISH") || ASCII.equalsIgnoringCase(name, "SPUBLISH")
        // The writes of a transaction may have been queued before the wait.
        let commits: Bool = ASCII.equalsIgnoringCase(name, "EXEC")
        return (reach.mayWrite || publishes || commits) && !blocks(request)
    }
}
