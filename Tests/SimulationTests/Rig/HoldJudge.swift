import RESP

/// Sees that `NOMASTER` and `NOREPLICAS` come only after the hold, by nothing but what the clients observe.
///
/// The hold counts from the beginning of the outage, which is no earlier than the sending of a command that was still served.
struct HoldJudge {
    /// The loops learn of an outage at different times, and the slowest network lets one reply overtake another.
    private static let toleranceMilliseconds = 100

    private(set) var violations: [String] = []
    private let holdMilliseconds: Int
    /// When the latest command, and the latest write, was sent that has been served.
    private(set) var servedAt: Int
    private var writtenAt: Int
    /// The last outage of writes that has outlasted the hold.
    private var writeOutage = (start: 0, end: Int.min)
    /// The stalls of threads, and what had been served before each.
    private var stalls: [(start: Int, end: Int, servedAt: Int)] = []
    /// By client, when it last got a refusal for a command that had itself waited for the whole hold.
    private var holdEnds: [Int: Int] = [:]
    private let exceptions: ExceptionCounts

    init(holdMilliseconds: Int, _ exceptions: ExceptionCounts, now: Int) {
        self.exceptions = exceptions
        self.holdMilliseconds = holdMilliseconds
        (servedAt, writtenAt) = (now, now)
    }

    func isHoldOver(at time: Int) -> Bool { time - servedAt >= holdMilliseconds }

    /// Returns whether a refusal at `time` would be right, by the same margin as for commands.
    func mayRefuse(at time: Int) -> Bool { isHoldOver(at: time + Self.toleranceMilliseconds) }

    mutating func threadStalls(during time: Range<Int>) {
        let overlapped = stalls.first { $0.end >= time.lowerBound }
        stalls.append((time.lowerBound, time.upperBound, overlapped?.servedAt ?? servedAt))
    }

    mutating func replyArrived(_ reply: ReplyValue, to command: ModelClient.Command, isBeyondClientMemory: Bool) {
        // A master that is cut off goes on answering reads.
        let isCutOff = reply.errorCode == "NOMASTER" && reply.errorText?.contains("cut off") == true
        switch isCutOff ? "NOREPLICAS" : reply.errorCode {
        case "NOMASTER": judge(reply, to: command, outageSince: servedAt, isBeyondClientMemory: isBeyondClientMemory)
        case "NOREPLICAS":
            // Over HTTP, a refusal arrives together with the later replies of its pipeline.
            let isFromLastOutage = command.sentAt < writeOutage.end && command.answeredAt <= writeOutage.end + Self.toleranceMilliseconds
            judge(reply, to: command, outageSince: isFromLastOutage ? writeOutage.start : writtenAt)
        // The proxy may answer HELLO by itself.
        case nil where reply.isResult && command.kind != .setup:
            servedAt = max(servedAt, command.sentAt)
            if !command.values.isEmpty {
                if command.answeredAt - writtenAt >= holdMilliseconds {
                    writeOutage = (writtenAt, command.answeredAt)
                }
                writtenAt = max(writtenAt, command.sentAt)
            }
        default: break
        }
    }

    private mutating func judge(_ refusal: ReplyValue, to command: ModelClient.Command, outageSince: Int, isBeyondClientMemory: Bool = false) {
        let waited = command.answeredAt - min(command.sentAt, outageSince)
        let least = holdMilliseconds - Self.toleranceMilliseconds
        if command.answeredAt - command.sentAt >= least {
            holdEnds[command.clientNumber] = command.answeredAt
        }
        guard waited < least else { return }
        if stalls.contains(where: { abs(command.answeredAt - $0.end) <= Self.toleranceMilliseconds && command.answeredAt - $0.servedAt >= least }) {
            return exceptions.grant(.stalledThread)
        }
        guard !exceptions.grant(.behindOverdue, if: holdEnds[command.clientNumber] == command.answeredAt) else { return }
        // A thread that has stalled needs the watch to confirm the master. While the watch stalls too, that thread alone has an outage.
        let hasHoldEndedInStall = stalls.contains { stall in
            command.answeredAt <= stall.end + Self.toleranceMilliseconds && holdEnds.values.contains { $0 > stall.start }
        }
        guard !exceptions.grant(.stalledThread, if: stalls.count > 1 && hasHoldEndedInStall) else { return }
        guard !exceptions.grant(.beyondClientMemory, if: isBeyondClientMemory) else { return }
        guard !exceptions.grant(.errorAfterLeaving, if: command.isAnsweredAfterLeaving) else { return }
        violations.append("at \(command.answeredAt) \(command.words) is refused after an outage of at most \(waited) ms: \(refusal)")
    }
}
