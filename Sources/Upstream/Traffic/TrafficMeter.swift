import Bytes
import EventLoop
import Forwarding
import Observability
import RESP

/// Collects what an operator asks about the clients of one loop. A usual request costs it a few additions; the rest has a bounded rate.
package final class TrafficMeter: ReplyObserver {
    /// Of the requests on a link whose reply came late, so many are examined, and so many of the costliest are kept.
    package static let examinedMax = 256
    private static let suspectsMax = 8
    private static let linksMax = 1024
    private static let errorWordBytesMax = 15

    /// Set by the loop's context, which owns the meter.
    unowned var context: LoopContext!
    private var found = TrafficFindings()
    private var links = FirstInFirstOut<String>()
    // Each has a period of one sweep.
    private var latePace = NotePace(countMax: 4, sizeMin: Incident.slowMilliseconds)
    private var largePace = NotePace(countMax: 8, sizeMin: 1024)
    private var failureCount = 0

    package var notableReplyBytes: Int { largePace.threshold }

    package var findings: TrafficFindings {
        var all = found
        all.ranking = context.accounts.ranking(context.clients)
        all.links = Set(links.all)
        return all
    }

    package func timePassed(now: Int) {
        latePace.beginPeriod()
        largePace.beginPeriod()
        failureCount = 0
        context.sampleClock.timePassed(now: now)
        context.accounts.timePassed(now: now, context.clients)
    }

    /// Returns the client for which `owner` sends; nil for the proxy's own commands, and for a client that has left.
    private func client(_ owner: RequestLedger.Owner) -> (connection: any FrontConnection, slot: Int)? {
        let sender = context.router(owner)?.client ?? owner
        let whole = context.clients[sender]?.carrier ?? sender
        return context.clients[whole].flatMap { $0.front == nil ? nil : ($0, Int(whole.slot)) }
    }

    private func name(_ owner: RequestLedger.Owner) -> ClientName? { client(owner).map { context.accounts.name(of: $0.connection, slot: $0.slot) } }

    /// What no server knows as a command may be a password that was typed in the wrong place.
    private func shown(_ request: Span<UInt8>) -> ShownCommand? {
        guard let command = ShownCommand(request) else { return nil }
        return command.isInTable || KeptRequest.kind(of: request, context.kinds) != .unknown ? command : ShownCommand("(unknown)")
    }

    // MARK: Samples

    /// Takes the samples that are due among `count` requests. Returns the name of the last one.
    @discardableResult @inline(never) func sample(_ requests: Span<UInt8>, count: Int, of owner: RequestLedger.Owner) -> String? {
        var (due, index, last) = (context.sampleClock.take(of: count, now: context.loop.nowMilliseconds)[...], -1, String?.none)
        guard let end = due.last?.index, client(owner) != nil else { return nil }
        KeptRequest.forEach(in: requests, countMax: end + 1) { request in
            index += 1
            guard due.first?.index == index, let weight = due.popFirst()?.weight, let command = shown(request) else { return }
            found.samples.note(command.name, readKey: command.readsOneKey ? command.key : nil, weight: weight)
            last = command.name
        }
        return last
    }

    func sampleAnswered(_ name: String, microseconds: Int) { found.samples.answered(name, microseconds: microseconds) }

    // MARK: Slow and failed commands

    /// Remembers the address by which the server's SLOWLOG names a link.
    func linkSettles(from address: String) {
        links.append(address)
        if links.count > Self.linksMax { links.dropFirst() }
    }

    /// Notes that a link was silent for `milliseconds` while it owed replies.
    ///
    /// - Parameter forEach: passes each request in flight to its argument.
    package func repliesWereLate(
        _ milliseconds: Int, at pool: UpstreamPool, _ forEach: ((RequestLedger.Owner, Span<UInt8>, RequestFrame) -> Void) -> Void
    ) {
        // After a partition, a loop without links to the master must not refuse clients while another serves them.
        if pool.hasRoute { pool.census.linkWasAnswered(now: pool.loop.nowMilliseconds) }
        guard latePace.takes(milliseconds) else { return }
        var suspects: [(owner: RequestLedger.Owner, command: ShownCommand)] = []
        // By cost. Naming a command takes ten times as long as finding that.
        var counts = [0, 0, 0, 0]
        // Most requests repeat the command before them.
        var last: (row: Int?, cost: ShownCommand.Cost) = (nil, .high)
        let kinds = context.kinds
        forEach { owner, request, frame in
            let row = Request(frame, in: request, kinds).row
            if row == nil || row != last.row { last = (row, ShownCommand.cost(of: request) ?? .high) }
            let cost = last.cost
            guard counts[cost.rawValue] < Self.suspectsMax, let command = shown(request) else { return }
            // Reads such as HGETALL are many, and any of them may be the one.
            if cost != .high { counts[cost.rawValue] += 1 }
            let place = suspects.firstIndex { $0.command.cost.rawValue < command.cost.rawValue } ?? suspects.count
            guard place < Self.suspectsMax, !suspects.contains(where: { $0.command == command }) else { return }
            suspects.insert((owner, command), at: place)
        }
        let now = MonotonicClock.wallMilliseconds()
        for (owner, command) in suspects.prefix(Self.suspectsMax) {
            guard let client = name(owner) else { continue }
            var incident = Incident(.slow, command, client: client, atMilliseconds: now, microseconds: milliseconds * 1000)
            incident.server = pool.lastAddress
            found.note(incident)
        }
    }

    /// Logs the first of `requests`, which get no reply from Redis.
    package func failed(_ requests: Span<UInt8>, _ outcome: Incident.Outcome, of owner: RequestLedger.Owner?) {
        guard failureCount < TrafficFindings.failuresMax, let client = owner.flatMap(name) else { return }
        var commands: [ShownCommand] = []
        KeptRequest.forEach(in: requests, countMax: Self.suspectsMax) { if let command = shown($0) { commands.append(command) } }
        if commands.isEmpty { commands = [shown(requests) ?? ShownCommand("(large)")] }
        for command in commands { found.note(Incident(outcome, command, client: client, atMilliseconds: MonotonicClock.wallMilliseconds())) }
        failureCount += commands.count
    }

    package func lost(_ request: Span<UInt8>, _ verdict: ReturnedRequest, of owner: RequestLedger.Owner) {
        if verdict == .unknown || verdict == .notExecuted { failed(request, verdict == .unknown ? .unknown : .noMaster, of: owner) }
    }

    // MARK: Replies

    package func sawLargeReply(_ byteCount: Int, to request: Span<UInt8>, for owner: RequestLedger.Owner) {
        guard largePace.takes(byteCount), let command = shown(request), let client = name(owner) else { return }
        found.note(TrafficFindings.LargeReply(command, client: client, bytes: byteCount, atMilliseconds: MonotonicClock.wallMilliseconds()))
    }

    /// Counts an error that `owner` gets, if that is a client. A router counts what it makes of the errors of its nodes.
    package func sawError(_ error: Span<UInt8>, for owner: RequestLedger.Owner) {
        var end = 1
        while end < min(error.count, Self.errorWordBytesMax + 1), (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(error[end]) { end += 1 }
        // A script may put anything into an error, so only a word in capitals is taken for its kind.
        let isWord = end > 1 && end < error.count && error[end] <= UInt8(ascii: " ")
        sawError(kind: isWord ? error.extracting(1..<end).withUnsafeBytes { String(decoding: $0, as: UTF8.self) } : "other", for: owner)
    }

    package func sawError(kind: String, for owner: RequestLedger.Owner) {
        guard let client = context.clients[owner], client.front != nil || client.carrier != nil else { return }
        context.accounts.count(errors: 1, of: owner)
        found.noteError(kind)
    }
}

extension LoopContext {
    @inline(__always) package func countCommands(_ count: Int, of owner: RequestLedger.Owner) {
        counters.commands &+= count
        accounts.count(commands: count, of: owner)
    }

    /// HTTP commands that are counted for the loop, but for no client yet. That is done once for a whole pipeline.
    @inline(__always) package var unaccountedHTTPCommands: Int { counters.httpCommands &- accountedHTTPCommands }

    @inline(__always) package func accountHTTPCommands(since before: Int, to owner: RequestLedger.Owner) {
        let count = unaccountedHTTPCommands &- before
        accountedHTTPCommands &+= count
        accounts.count(commands: count, of: owner)
    }

    /// Offers `count` requests that are sent to Redis to the sample.
    @inline(__always) package func offer(_ requests: UnsafeRawBufferPointer, count: Int, of owner: RequestLedger.Owner) {
        if sampleClock.isDue(among: count) { traffic.sample(requests.bindMemory(to: UInt8.self).span, count: count, of: owner) }
    }

    @inline(__always) package func countBytes(_ count: Int, from owner: RequestLedger.Owner) {
        counters.bytesFromClients &+= count
        accounts.count(bytes: count, of: owner)
    }

    @inline(__always) package func countBytes(_ count: Int, to owner: RequestLedger.Owner) {
        counters.bytesToClients &+= count
        accounts.count(bytes: count, of: owner)
    }
}
