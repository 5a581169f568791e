import Forwarding
import Testing

@Suite("What the end of a client's input means") struct ClientEndingTests {
    struct Row {
        var silence = 900
        var age: Int? = 0
        var gap = 0
        var isPlainTCP = true
        var wantsNoReplies = false
        var writeBytes: Int?
        var wait = ClientWait.inFlight
        /// What each review finds.
        var readings = [InputEnd.Reading.awaitsAcknowledgement]
        let stage: Departure.Stage
    }

    static let rows = [
        Row(stage: .doubted),
        Row(age: 600, stage: .doubted),
        Row(age: 700, stage: .awaitsReplies),
        Row(silence: 200, stage: .awaitsReplies),
        Row(silence: 40, writeBytes: 100, stage: .awaitsReplies),
        Row(silence: 41, writeBytes: 100, stage: .doubted),
        Row(silence: 200, age: nil, writeBytes: 100, stage: .awaitsReplies),
        Row(wantsNoReplies: true, stage: .awaitsReplies),
        Row(wait: .blocked, stage: .awaitsReplies),
        Row(gap: 201, stage: .gaveUp),
        Row(readings: [.awaitsAcknowledgement, .goesOn], stage: .resumed),
        Row(gap: 201, writeBytes: 100, stage: .gaveUp),
        Row(gap: 201, writeBytes: 20_000, stage: .doubted),
        Row(gap: 201, writeBytes: 20_000, readings: [.unasked], stage: .gaveUp),
        Row(readings: [.awaitsAcknowledgement, .over], stage: .gaveUp),
        Row(readings: [.awaitsAcknowledgement, .unasked], stage: .gaveUp),
        Row(readings: [.unasked], stage: .awaitsReplies),
        Row(isPlainTCP: false, readings: [.unasked], stage: .gaveUp),
    ]

    @Test("a client has given up only if it had waited, and nothing shows that it reads", arguments: rows) func stage(row: Row) {
        var peer = ClientWait.Peer()
        peer.input = .ended
        peer.silentMilliseconds = row.silence
        peer.wantsNoReplies = row.wantsNoReplies
        var end = InputEnd()
        end.ageMilliseconds = row.age
        end.gapMilliseconds = row.gap
        end.isPlainTCP = row.isPlainTCP
        var departure = Departure()
        for reading in row.readings {
            end.reading = reading
            if departure.reviewed(peer, row.wait, writeBytes: row.writeBytes, end) == .sendTail {
                _ = departure.reviewed(peer, row.wait, writeBytes: row.writeBytes, end)
            }
        }
        #expect(departure.stage == row.stage)
    }

    @Test("a tail with writes goes out once, in a stall and outside a hold", arguments: ClientWait.allCases, [40, 41])
    func tail(wait: ClientWait, silence: Int) {
        var peer = ClientWait.Peer()
        peer.input = .ended
        peer.silentMilliseconds = silence
        var departure = Departure()
        let actions = (0..<2).map { _ in departure.reviewed(peer, wait, writeBytes: 100, InputEnd()) }
        #expect(actions == [wait == .inFlight && silence > 40 ? .sendTail : .judgeWait, .judgeWait])
    }

    @Test("a stage and the other facts do not disturb each other") func packing() {
        var departure = Departure()
        departure.socketFailedBeforeWrites(wasReset: true)
        departure.leftServers(for: .halfClosed)
        departure.requestWasDropped()
        #expect(departure.hasEnded && departure.isOrphan && departure.hasAborted && !departure.isChecked)
        #expect(departure.stopsRequests && departure.dropReason == .halfClosed)
        #expect(MemoryLayout<Departure>.size == 1)
    }
}
