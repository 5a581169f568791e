import Bytes
import Testing

@testable import Sentinel

/// A policy whose time advances when the test wants. The sentinels back the adopted master, unless a test says otherwise.
private final class Driven {
    private var policy: HoldPolicy
    private(set) var now = 0
    /// When the majority of the sentinels that backs the master was last asked; nil for no majority.
    var confirmedAt: Int? = 0
    var isConfirmed = true
    var isHelloPending = false

    /// - Parameter lease: see ``HoldPolicy/init(leaseMilliseconds:)``.
    init(lease: Int? = nil) { policy = HoldPolicy(leaseMilliseconds: lease) }

    /// Creates a policy with an adopted master and a majority that answers.
    static func serving(lease: Int? = nil) -> Driven {
        let driven = Driven(lease: lease)
        _ = driven.decided(.quorumReached(answering: 2, known: 3), .adopt(claim("a", 1)))
        return driven
    }

    func decided(_ decisions: MasterAgreement.Action...) -> [HoldPolicy.Action] {
        let backing = MasterBacking(confirmedAt: confirmedAt, isConfirmed: isConfirmed, isHelloPending: isHelloPending)
        return policy.agreementChanged(decisions, backing, now: now)
    }

    func passes(_ milliseconds: Int) -> [HoldPolicy.Action] {
        now += milliseconds
        return decided()
    }

    static let limit = 4000
    func announced(by sentinel: String = "s1", limit: Int = limit) -> [HoldPolicy.Action] {
        policy.promotionAnnounced(by: SentinelID(sentinel), limitMilliseconds: limit, now: now)
    }
    func aborted(by sentinel: String = "s1") -> [HoldPolicy.Action] {
        policy.promotionAborted(by: SentinelID(sentinel), now: now)
    }
    func claimed(limit: Int = limit) -> [HoldPolicy.Action] {
        isHelloPending = true
        return policy.successorClaimed(limitMilliseconds: limit, now: now)
    }
    func handedOver() -> [HoldPolicy.Action] { policy.handoverBegan(limitMilliseconds: Self.limit, now: now) }
    func doubted() -> [HoldPolicy.Action] { policy.masterDoubted("why") }
    func confirmedRole() { policy.masterConfirmedRole(now: now) }
    func withheldRole() { policy.masterWithheldRole() }
    func deniedRole() -> [HoldPolicy.Action] { policy.masterDeniedRole("its role is replica") }
    var hasMajority: Bool { policy.hasMajority }
}

private let adoption: [HoldPolicy.Action] = [.release(.unconfirmed, .adopted), .release(.promotion, .adopted), .release(.succession, .adopted)]

@Suite("Holds: the route") struct RouteTests {
    @Test("an operator's failover holds commands until the route leads to the new master, or its time is over")
    func handover() {
        let driven = Driven.serving()
        #expect(driven.handedOver() == [.hold(.handover)])
        #expect(driven.decided(.adopt(claim("b", 2))) == [.open] + adoption + [.release(.handover, .adopted)])
        _ = driven.handedOver()
        #expect(driven.passes(Driven.limit - 1) == [])
        #expect(driven.passes(1) == [.release(.handover, .timedOut)])
    }

    @Test("the route opens when a master is adopted, and only then do its holds end")
    func adopted() {
        let driven = Driven()
        #expect(driven.decided(.probe(claim("a", 1))).isEmpty)
        #expect(driven.decided(.quorumReached(answering: 2, known: 3)) == [.close(.noMaster)])
        #expect(driven.hasMajority)
        #expect(driven.decided(.adopt(claim("a", 1))) == [.open] + adoption)
        #expect(driven.passes(100_000).isEmpty)
    }

    @Test("the route is closed while a majority names another master that has not confirmed")
    func superseded() {
        let driven = Driven.serving()
        #expect(driven.decided(.suspend(claim("a", 1))) == [.close(.superseded)])
        #expect(driven.passes(1000).isEmpty)
        #expect(driven.decided(.adopt(claim("b", 2))) == [.open] + adoption)
        #expect(driven.decided(.adopt(claim("c", 3)), .suspend(claim("c", 3))) == [.close(.superseded)] + adoption)
    }

    @Test("without a lease the master is used although no majority answers")
    func serves() {
        let driven = Driven.serving()
        (driven.confirmedAt, driven.isConfirmed) = (nil, false)
        #expect(driven.decided(.quorumLost(answering: 1, known: 3)) == [.open])
        #expect(!driven.hasMajority)
        #expect(driven.passes(100_000).isEmpty)
    }
}

@Suite("Holds: the lease") struct LeaseHoldTests {
    @Test("the route is closed when no majority answers, or when none has confirmed the master within the lease")
    func lease() {
        let driven = Driven.serving(lease: 2000)
        #expect(driven.passes(2000).isEmpty)
        #expect(driven.passes(1) == [.leaseChanged(isValid: false), .close(.noMajority)])
        #expect(driven.passes(1000).isEmpty)
        driven.confirmedAt = driven.now
        #expect(driven.decided() == [.leaseChanged(isValid: true), .open])
        #expect(driven.decided(.quorumLost(answering: 1, known: 3)) == [.close(.noMajority)])
        #expect(driven.decided(.quorumReached(answering: 2, known: 3)) == [.open])
    }

    @Test("a new master is used only once a majority has confirmed it")
    func newMaster() {
        let driven = Driven.serving(lease: 2000)
        driven.confirmedAt = nil
        #expect(driven.decided(.adopt(claim("b", 2))) == [.leaseChanged(isValid: false), .close(.noMajority)] + adoption)
        driven.confirmedAt = driven.now
        #expect(driven.decided() == [.leaseChanged(isValid: true), .open])
    }

    @Test("after a sleep the links are kept until a majority has answered, and only then do commands go on")
    func sleep() {
        let driven = Driven.serving(lease: 2000)
        _ = driven.doubted()
        driven.confirmedAt = nil
        #expect(driven.passes(50).isEmpty)
        driven.confirmedRole()
        // Half of the sentinels back the master. That is enough without a lease, but not with one.
        #expect(driven.passes(50).isEmpty)
        driven.confirmedAt = driven.now
        #expect(driven.decided() == [.release(.unconfirmed, .answered)])
    }
}

@Suite("Holds: an announced promotion") struct PromotionHoldTests {
    @Test("commands wait from the announcement until another master is adopted")
    func promoted() {
        let driven = Driven.serving()
        #expect(driven.announced() == [.hold(.promotion)])
        #expect(driven.announced().isEmpty)
        #expect(driven.passes(100).isEmpty)
        #expect(driven.decided(.adopt(claim("b", 2))) == [.open] + adoption)
        #expect(driven.passes(Driven.limit).isEmpty)
    }

    @Test("they wait no longer than the limit")
    func timedOut() {
        let driven = Driven.serving()
        _ = driven.announced()
        #expect(driven.passes(Driven.limit - 1).isEmpty)
        #expect(driven.passes(1) == [.release(.promotion, .timedOut)])
    }

    @Test("the wait ends if the sentinel that announced the promotion aborts it, but not if another one aborts a failover")
    func aborted() {
        let driven = Driven.serving()
        #expect(driven.aborted().isEmpty)
        _ = driven.announced(by: "s1")
        #expect(driven.aborted(by: "s2").isEmpty)
        #expect(driven.aborted(by: "s1") == [.release(.promotion, .aborted)])
        #expect(driven.aborted(by: "s1").isEmpty)
    }

    @Test("nothing waits without a master, or if the limit is 0")
    func none() {
        #expect(Driven().announced().isEmpty)
        #expect(Driven.serving().announced(limit: 0).isEmpty)
    }

    @Test("a sentinel that keeps announcing promotions in vain can hold commands back for a tenth of the time at most")
    func liar() {
        let driven = Driven.serving()
        var held = 0
        var heldSince: Int?
        for _ in 0..<20_000 {
            if driven.announced(by: "liar") == [.hold(.promotion)] { heldSince = driven.now }
            if !driven.passes(50).isEmpty, let since = heldSince { held += driven.now - since }
        }
        #expect(held >= 3 * Driven.limit)
        #expect(held <= 3 * Driven.limit + driven.now / 10)
        // Another sentinel is still believed.
        _ = driven.passes(Driven.limit)
        #expect(driven.announced(by: "s1") == [.hold(.promotion)])
    }

    @Test("promotions that take place are never counted against a sentinel")
    func honest() {
        let driven = Driven.serving()
        for epoch in 2..<100 as Range<UInt64> {
            #expect(driven.announced() == [.hold(.promotion)])
            _ = driven.passes(3000)
            _ = driven.decided(.adopt(claim("b", epoch)))
        }
    }
}

@Suite("Holds: a newer master in a hello") struct SuccessionHoldTests {
    @Test("commands wait until the sentinels have answered")
    func answered() {
        let driven = Driven.serving()
        #expect(driven.claimed() == [.hold(.succession)])
        #expect(driven.claimed().isEmpty)
        #expect(driven.passes(50).isEmpty)
        driven.isHelloPending = false
        #expect(driven.decided() == [.release(.succession, .answered)])
    }

    @Test("they wait no longer than the limit, and not at all without a master or if the limit is 0")
    func timedOut() {
        let driven = Driven.serving()
        _ = driven.claimed()
        #expect(driven.passes(Driven.limit - 1).isEmpty)
        #expect(driven.passes(1) == [.release(.succession, .timedOut)])
        #expect(Driven().claimed().isEmpty)
        #expect(Driven.serving().claimed(limit: 0).isEmpty)
    }

    @Test("forged hellos can hold commands back for a tenth of the time at most, and do not use up the sentinels' allowance")
    func forged() {
        let driven = Driven.serving()
        var held = 0
        var heldSince: Int?
        for _ in 0..<20_000 {
            if driven.claimed() == [.hold(.succession)] { heldSince = driven.now }
            if !driven.passes(50).isEmpty, let since = heldSince { held += driven.now - since }
        }
        #expect(held >= 3 * Driven.limit)
        #expect(held <= 3 * Driven.limit + driven.now / 10)
        #expect(driven.announced() == [.hold(.promotion)])
    }
}

@Suite("Holds: doubts about the master") struct ConfirmationTests {
    @Test("commands wait until the master has confirmed its role and the sentinels back it")
    func confirmed() {
        let driven = Driven.serving()
        driven.isConfirmed = false
        #expect(driven.doubted() == [.hold(.unconfirmed), .confirm("why")])
        #expect(driven.passes(50).isEmpty)
        driven.confirmedRole()
        #expect(driven.passes(50).isEmpty)
        driven.isConfirmed = true
        #expect(driven.decided() == [.release(.unconfirmed, .answered)])
        #expect(driven.passes(50).isEmpty)
    }

    @Test("a minority of the sentinels cannot hold commands back for ever")
    func minority() {
        let driven = Driven.serving()
        driven.isConfirmed = false
        _ = driven.doubted()
        _ = driven.passes(10_000)
        driven.confirmedRole()
        #expect(driven.passes(2999).isEmpty)
        #expect(driven.passes(1) == [.release(.unconfirmed, .answered)])
    }

    @Test("the sentinels alone do not confirm a master, and a new doubt starts again")
    func role() {
        let driven = Driven.serving()
        _ = driven.doubted()
        #expect(driven.passes(60_000).isEmpty)
        driven.confirmedRole()
        driven.withheldRole()
        #expect(driven.passes(50).isEmpty)
        driven.confirmedRole()
        #expect(driven.doubted() == [.hold(.unconfirmed), .confirm("why")])
        #expect(driven.passes(50).isEmpty)
        driven.confirmedRole()
        #expect(driven.decided() == [.release(.unconfirmed, .answered)])
    }

    @Test("a master that reports another role is doubted once")
    func denied() {
        let driven = Driven.serving()
        #expect(driven.deniedRole() == [.hold(.unconfirmed), .confirm("its role is replica")])
        #expect(driven.deniedRole().isEmpty)
        driven.confirmedRole()
        #expect(driven.deniedRole().isEmpty)
        #expect(driven.passes(50).isEmpty)
        // Another master ends the doubt.
        #expect(driven.decided(.adopt(claim("b", 2))) == [.open] + adoption)
        #expect(driven.deniedRole() == [.hold(.unconfirmed), .confirm("its role is replica")])
    }
}
