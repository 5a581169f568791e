import Forwarding
import Testing

@Suite("Request ledger") struct RequestLedgerTests {
    /// #expect cannot capture noncopyable values.
    private func expect<T: Equatable>(_ value: T, _ expected: T, sourceLocation: SourceLocation = #_sourceLocation) {
        #expect(value == expected, sourceLocation: sourceLocation)
    }

    private func owner(_ slot: UInt32, _ generation: UInt32 = 0) -> RequestLedger.Owner { .init(slot: slot, generation: generation) }

    @Test("replies go to their owners in the order of the requests")
    func order() {
        var ledger = RequestLedger()
        let owners = [1, 1, 2, 1, 3, 3, 3, 2].map { owner($0) }
        for owner in owners { ledger.append(owner) }
        expect(ledger.count, 8)
        for (index, owner) in owners.enumerated() {
            expect(ledger.next, owner)
            expect(ledger.removeFirst(), owner)
            expect(ledger.count, 7 - index)
        }
        expect(ledger.count, 0)
        expect(ledger.isEmpty, true)
    }

    @Test("a reply without a request has no owner")
    func empty() {
        var ledger = RequestLedger()
        expect(ledger.count, 0)
        expect(ledger.isEmpty, true)
        expect(ledger.next, nil)
        expect(ledger.removeFirst(), nil)
        expect(ledger.count, 0)
        ledger.append(owner(1))
        expect(ledger.removeFirst(), owner(1))
        expect(ledger.removeFirst(), nil)
        expect(ledger.count, 0)
    }

    @Test("the new owner of a slot is not mistaken for the previous one")
    func generations() {
        var ledger = RequestLedger()
        ledger.append(owner(5, 1))
        ledger.append(owner(5, 2))
        expect(ledger.removeFirst(), owner(5, 1))
        expect(ledger.removeFirst(), owner(5, 2))
    }

    private func send(_ line: String, for owner: RequestLedger.Owner, _ ledger: inout RequestLedger) {
        request(line).withUnsafeBytes { ledger.append(owner, $0) }
    }

    @Test("only the reads of the given owners are handed over")
    func handsOverReads() {
        var ledger = RequestLedger()
        for (line, slot) in [("GET large", 1), ("GET a", 2), ("SET x 1", 3), ("GET b", 3), ("GET c", 2), ("GET d", 4)] {
            send(line, for: owner(UInt32(slot)), &ledger)
        }
        let taken = ledger.handOverReads(.standard) { $0 != owner(1) && $0 != owner(4) }
        expect(taken.map(\.owner), [owner(2)])
        expect(taken.flatMap(\.requests), [request("GET a"), request("GET c")])
        // Their replies still arrive, but belong to nobody.
        let owners = (0..<6).map { _ in ledger.removeFirst() }
        #expect(owners[0] == owner(1) && owners[2] == owner(3) && owners[3] == owner(3) && owners[5] == owner(4))
        #expect(owners[1] != owner(2) && owners[1] == owners[4])
    }

    @Test(
        "pending requests are for nobody if they are reads whose owners are gone; writes never are",
        arguments: [
            (["GET a", "GET b"], [], true), (["GET a", "GET b"], [2], false), (["GET a", "SET k v"], [], false), ([], [], false),
        ] as [([String], [UInt32], Bool)])
    func abandoned(lines: [String], present: [UInt32], isAbandoned: Bool) {
        var ledger = RequestLedger()
        send("SET before 1", for: owner(1), &ledger)
        for (slot, line) in lines.enumerated() { send(line, for: owner(UInt32(slot + 1)), &ledger) }
        _ = ledger.completeFirst()
        let found = ledger.isAbandoned(.standard) { present.contains($0.slot) }
        #expect(found == isAbandoned)
    }

    @Test("the ring buffer grows and wraps around without changing the order")
    func ring() {
        var ledger = RequestLedger()
        var model: [RequestLedger.Owner] = []
        var state: UInt64 = 7
        for round in 0..<50_000 {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            // Fill for a while and drain for a while, so that the head reaches every position.
            let fills = round / 200 % 2 == 0 ? 3 : 1
            if Int(state >> 33) % 4 < fills {
                let next = owner(UInt32(state >> 40) % 3, UInt32(state >> 50) % 2)
                ledger.append(next)
                model.append(next)
            } else {
                expect(ledger.removeFirst(), (model.isEmpty ? nil : model.removeFirst()))
            }
            expect(ledger.count, model.count)
            expect(ledger.next, model.first)
        }
    }

    // MARK: Returned requests

    private func sent(_ ledger: inout RequestLedger, _ owner: RequestLedger.Owner, _ lines: String...) {
        let bytes = lines.flatMap { request($0) }
        bytes.withUnsafeBytes { ledger.append(owner, $0, count: lines.count) }
    }

    @Test("when a link is lost, requests are returned by owner in the order sent: reads run again, and writes that may have run are unknown")
    func lost() {
        var ledger = RequestLedger()
        sent(&ledger, owner(1), "GET a", "SET a 1", "GET a")
        sent(&ledger, owner(2), "INCR n")
        sent(&ledger, owner(1), "PING")
        for _ in 0..<1 { _ = ledger.removeFirst() }
        let all = ledger.removeAll(unsentBytes: 0, kinds: .standard)
        #expect(all.map(\.owner) == [owner(1), owner(2)])
        #expect(all[0].requests == [.unknown, .rerun(request("GET a")), .rerun(request("PING"))])
        #expect(all[1].requests == [.unknown])
        expect(ledger.isEmpty, true)
        expect(ledger.keptBytes, 0)
    }

    @Test("a request whose last byte never reached the kernel runs again, whatever it is", arguments: [0, 1, 5, 26, 27, 28, 100])
    func unsent(unsentBytes: Int) {
        var ledger = RequestLedger()
        let request = request("INCR n")
        sent(&ledger, owner(1), "INCR n", "INCR n")
        let all = ledger.removeAll(unsentBytes: unsentBytes, kinds: .standard)
        let unsentRequests = min(2, (unsentBytes + request.count - 1) / request.count)
        let expected =
            Array(repeating: ReturnedRequest.unknown, count: 2 - unsentRequests) + Array(repeating: .resend(request), count: unsentRequests)
        #expect(all.map(\.requests) == [expected])
    }

    @Test("answered requests are released, however they are grouped into entries")
    func keptBytes() {
        var ledger = RequestLedger()
        var model: [(RequestLedger.Owner, [UInt8])] = []
        var state: UInt64 = 11
        for _ in 0..<20_000 {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            if state >> 63 == 0 || model.isEmpty {
                let owner = owner(UInt32(state >> 40) % 2, 1)
                let line = "SET k " + String(repeating: "x", count: Int(state >> 50) % 3000)
                sent(&ledger, owner, line)
                model.append((owner, request(line)))
            } else if state >> 62 & 1 == 0 {
                let taken = ledger.takeFirst()
                let (owner, bytes) = model.removeFirst()
                #expect(taken?.owner == owner)
                #expect(taken?.request == bytes)
            } else {
                #expect(ledger.removeFirst() == model.removeFirst().0)
            }
            if model.count > 60 {
                let all = ledger.removeAll(unsentBytes: .max, kinds: .standard)
                for (owner, requests) in all {
                    #expect(requests == model.filter { $0.0 == owner }.map { .resend($0.1) })
                }
                model = []
            }
        }
        while ledger.removeFirst() != nil {}
        expect(ledger.keptBytes, 0)
    }

    @Test("what a server refused is given up once it has run a later write: it would run out of order")
    func disowned() {
        var ledger = RequestLedger()
        var disowned = DisownedRequests()
        sent(&ledger, owner(1), "SET a 1", "GET a", "SET b 1", "INCR c")
        let replies = ["-READONLY You can't write against a read only replica.\r\n", "$1\r\n0\r\n", "-LOADING Redis is loading\r\n", ":1\r\n"]
        for reply in replies {
            guard let (owner, request) = ledger.takeFirst() else {
                Issue.record("nothing is awaited")
                return
            }
            let whole = bytes(reply)
            disowned.append(whole.span.extracting(0..<2))
            disowned.answered(owner, request, whole.span.extracting(2..<whole.count), kinds: .standard)
        }
        #expect(
            disowned.requests.map(\.requests) == [
                [.notExecuted, .notExecuted, .notExecuted, .reply(bytes(":1\r\n"))]
            ])
    }

    @Test("only Redis's own errors count as proof that a command did not run")
    func words() {
        for (reply, expected) in [
            ("-READONLY You can't write against a read only replica.\r\n", true), ("-READONLY by a script\r\n", false),
            ("-LOADING Redis is loading the dataset in memory\r\n", true), ("-MASTERDOWN Link with MASTER is down\r\n", true),
            ("-READONLY You can't write against a read only slave.\r\n", true), ("-REDIRECT 10.0.0.2:6379\r\n", true), ("-REDIRECTED\r\n", false),
            ("-NOREPLICAS Not enough good replicas to write.\r\n", false), ("-ERR READONLY\r\n", false), ("$8\r\n-LOADING\r\n", false), ("-", false),
        ] {
            let matches = NotMasterReply.matches(bytes(reply).span)
            #expect(matches == expected, "\(reply)")
        }
        let isForced = NotMasterReply.isForcedUnblocking(
            bytes("-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)\r\n").span)
        #expect(isForced)
        let isForcedByClient = NotMasterReply.isForcedUnblocking(bytes("-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n").span)
        #expect(!isForcedByClient)
    }

    @Test("a request is alone if its owner has sent nothing after it")
    func alone() {
        let (a, b) = (RequestLedger.Owner(slot: 1, generation: 1), RequestLedger.Owner(slot: 2, generation: 1))
        for (owners, expected) in [([], false), ([a], true), ([a, b, b], true), ([a, a], false), ([a, b, a], false), ([a, b, b, b, a], false)]
            as [([RequestLedger.Owner], Bool)]
        {
            var ledger = RequestLedger()
            for owner in owners { ledger.append(owner) }
            let isAlone = ledger.isNextAlone
            #expect(isAlone == expected, "\(owners.map(\.slot))")
        }
        var ledger = RequestLedger()
        ledger.append(a, count: 2)
        _ = ledger.completeFirst()
        let isAlone = ledger.isNextAlone
        #expect(isAlone)
    }

    @Test("a large request is kept as it is and returned unchanged, alone or with others")
    func adopted() {
        let kinds = CommandKinds.standard
        let large = Array("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n".utf8)
        let small = Array("*2\r\n$3\r\nGET\r\n$1\r\nk\r\n".utf8)
        for unsent in [0, 1, large.count] {
            var ledger = RequestLedger()
            ledger.adopt(owner(1), large, count: 1)
            expect(ledger.keptBytes, large.count)
            expect(ledger.expectsReply(unsentBytes: unsent), unsent == 0)
            expect(ledger.removeAll(unsentBytes: unsent, kinds: kinds).map(\.requests), [[unsent == 0 ? .unknown : .resend(large)]])
            expect(ledger.keptBytes, 0)
        }
        var mixed = RequestLedger()
        mixed.adopt(owner(1), large, count: 1)
        small.withUnsafeBytes { mixed.append(owner(2), $0) }
        mixed.adopt(owner(1), small, count: 1)
        expect(mixed.keptBytes, large.count + 2 * small.count)
        expect(mixed.takeFirst()?.request, large)
        expect(mixed.takeFirst()?.request, small)
        expect(mixed.takeFirst()?.request, small)
        expect(mixed.takeFirst()?.request, nil)
        var transaction = RequestLedger()
        transaction.adopt(owner(1), small + large + small, count: 3)
        expect(transaction.completeFirst(), true)
        expect(transaction.nextKind(kinds) == .plain, true)
        expect(transaction.takeFirst()?.request, large)
        expect(transaction.removeFirst(), owner(1))
        expect(transaction.isEmpty, true)
    }

    @Test("a read is repeated only if it was sent recently, and never a third time")
    func reruns() {
        for (age, expected) in [(0, ReturnedRequest.rerun(request("GET a"))), (1000, .rerun(request("GET a"))), (1001, .unknown)] {
            var ledger = RequestLedger()
            let bytes = request("GET a")
            bytes.withUnsafeBytes { ledger.append(owner(1), $0, at: 5) }
            expect(ledger.removeAll(unsentBytes: 0, kinds: .standard, now: 5 + age, ageMax: 1000).map(\.requests), [[expected]])
        }
        #expect(ReturnedRequest.rerun(request("GET a")).afterRerun == .unknown)
        #expect(ReturnedRequest.resend(request("GET a")).afterRerun == .rerun(request("GET a")))
        #expect(ReturnedRequest.unknown.afterRerun == .unknown)
    }
}

extension RequestLedger {
    /// Notes the next reply, and returns its owner.
    mutating func removeFirst() -> Owner? {
        let owner: Owner? = next
        return completeFirst() ? owner : nil
    }
}
