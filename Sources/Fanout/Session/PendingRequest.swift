import Bytes
import Forwarding
import Routing

/// All that a ``ClusterSession`` knows of one unanswered request. Parts have the numbers of ``GatheredAnswer``; -1 is the whole.
final class PendingRequest {
    /// Its number among the client's requests.
    let place: Int
    var options: SubmitOptions
    /// Nil if the reply is passed on as it comes.
    var answer: GatheredAnswer?
    /// Whether it is the proxy's own, so that the client gets no reply.
    var isSilent = false
    /// Whether it has the servers' names already.
    var isVerbatim = false
    /// Is called once, when the answer is complete.
    var observer: ((GatheredAnswer) -> Void)?

    // MARK: What kind of request it is

    var transaction: SentTransaction? { didSet { countKept() } }
    /// What a WATCH adds its keys to.
    var watch: KeyWatch?
    var page: ScanPage?
    var sweep: KeyspaceSweep?
    /// Whether it is a WAIT, which no other master can answer.
    var waitsForReplicas = false
    /// The node of each part and the map of that time, if the request went to all nodes.
    var addressees: (nodes: [ClusterMap.Node], map: ShardMap)?

    // MARK: How it was sent

    /// The parts that the servers got in another form, as the client has sent them.
    private var clientForms = ByPart<[UInt8]>()
    /// What the mirrors get of each part if it runs.
    private(set) var copies = ByPart<MirrorCopy>()
    /// The bytes of those forms and copies.
    private var partBytes: Int = 0 { didSet { countKept() } }
    private var held: HeldBytes = HeldBytes()
    /// What they must know of a reply that is too large to gather.
    var outline: ReplyOutline?
    var streamEnds: StreamEnds?
    /// The client's read, if a script was sent in its place.
    var scriptedRead: [UInt8]?
    var refusedScript: RefusedScript?
    /// Whether a node has refused it because its keys were divided by the move of their slot.
    private(set) var hasMetMove: Bool = false
    var refusalCounts: [Int: Int] = [:]
    /// The large parts that have lost a link before they were sent whole.
    var cutShortParts: Set<Int> = []

    // MARK: Times, in monotonic milliseconds; 0 for none

    var sentAt = 0
    var refusedSince = 0
    /// Since when it has waited behind a request that the nodes refuse.
    private var stalledSince = 0
    /// Until when a silent answer is waited for, because a node may hang.
    var patienceEndsAt = 0
    /// When to ask another master what any can answer.
    var substitute: (request: [UInt8], at: Int)?
    /// Until when a complete answer is delayed.
    var heldUntil = 0
    /// Whether the answer is held back until the map has been checked, or until the followers of its transaction have run.
    var isHeldBack = false
    fileprivate(set) var isTimed = false

    init(place: Int, _ options: SubmitOptions) {
        self.place = place
        self.options = options
    }

    /// Returns the answer, and gathers the reply from now on.
    @discardableResult func gather() -> GatheredAnswer {
        let gathered = answer ?? GatheredAnswer(place: place)
        answer = gathered
        return gathered
    }

    /// The bytes that it keeps of the request until the answer.
    var keptBytes: Int { partBytes + (transaction?.commands.count ?? 0) }

    private func countKept() { held.change(toLarge: keptBytes) }
    private func keptBytes(ofPart part: Int) -> Int { (clientForms[part]?.count ?? 0) + (copies[part]?.byteCount ?? 0) }

    func waitsBehindRefusal(now: Int) {
        if stalledSince == 0, !options.mayBlock { stalledSince = now }
    }

    /// Notes that it must wait for the end of a slot's move. Its wait behind others counts, or each request of a pipeline would take a whole hold.
    func awaitsEndOfMove() {
        hasMetMove = true
        if stalledSince > 0 { refusedSince = min(refusedSince, stalledSince) }
    }

    func sent(part: Int, clientForm: [UInt8]?, rewrite: ReplyRewrite?, copy: MirrorCopy?) {
        let formerBytes = keptBytes(ofPart: part)
        if let clientForm { clientForms[part] = clientForm }
        if let copy { copies[part] = copy }
        partBytes += keptBytes(ofPart: part) - formerBytes
        if rewrite != nil { gather() }
        if rewrite != nil || answer?.rewrites.isEmpty == false { answer?.rewrites[max(0, part)] = rewrite }
    }

    /// Forgets how a part was sent that has not run. Returns it with the client's names, to be planned again.
    @discardableResult func takeBack(_ returned: [UInt8], part: Int) -> [UInt8] {
        partBytes -= keptBytes(ofPart: part)
        copies[part] = nil
        guard let original = clientForms[part].take() else { return returned }
        // A blocking command returns with the rest of its timeout.
        return options.mayBlock ? RoutedKeys.withKeys(of: original, in: returned) : original
    }

    /// Whether the answer may be passed on at `now`.
    func isDue(now: Int) -> Bool {
        answer?.isComplete == true && !isHeldBack && (options.delayMilliseconds == 0 || heldUntil > 0 && now >= heldUntil)
    }

    /// Whether anything but the client needs the whole reply.
    var needsWholeReply: Bool {
        isSilent || isTimed || isHeldBack || observer != nil || sweep != nil || refusedScript != nil || transaction?.isTrial == true
            || copies.contains(where: \.needsWholeReply)
    }
}

/// The unanswered requests of one client, oldest first. A request that is sent and answered as it is needs no record, only its lane.
struct PendingRequests {
    private var lanes = FirstInFirstOut<Int>()
    /// Up to the last request that has one.
    private var entries = FirstInFirstOut<PendingRequest?>()
    /// How many records must be looked at as time passes.
    private(set) var timedCount = 0
    /// The place of the oldest one.
    private(set) var head = 0

    var isEmpty: Bool { lanes.isEmpty }
    var count: Int { lanes.count }
    var nextPlace: Int { head + lanes.count }
    var records: [PendingRequest] { entries.isEmpty ? [] : entries.all.compactMap { $0 } }

    /// The lane from which the oldest one gets its reply, unless that is gathered.
    var firstLane: Int {
        get { lanes[0] }
        set { lanes[0] = newValue }
    }

    /// Returns the record at `place`; nil if it has none, or is answered.
    @inline(__always) subscript(place: Int) -> PendingRequest? {
        entries.isEmpty || place < head || place - head >= entries.count ? nil : entries[place - head]
    }

    mutating func append(lane: Int = -1) { lanes.append(lane) }

    /// Returns the record of the unanswered request at `place`, and makes one if there is none.
    mutating func record(at place: Int, _ options: SubmitOptions = SubmitOptions()) -> PendingRequest {
        if let known = self[place] { return known }
        precondition(place >= head && place < nextPlace, "Cannot record a request that is not awaited")
        let record = PendingRequest(place: place, options)
        while entries.count <= place - head { entries.append(nil) }
        entries[place - head] = record
        return record
    }

    mutating func time(_ record: PendingRequest) { if record.place >= head, !exchange(&record.isTimed, with: true) { timedCount += 1 } }

    /// Forgets all about the oldest request.
    @inline(__always) mutating func removeFirst() {
        if !entries.isEmpty {
            if entries[0].take()?.isTimed == true { timedCount -= 1 }
            entries.dropFirst()
        }
        lanes.dropFirst()
        head &+= 1
    }
}
