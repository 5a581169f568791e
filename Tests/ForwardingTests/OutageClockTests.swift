import Forwarding
import Testing

@Suite("Since when a loop has been without a master") struct OutageClockTests {
    @Test("a link that failed before a hold counts afterwards only if the watch misses the master too", arguments: [false, true])
    func failureBeforeHold(isGone: Bool) {
        var outage = Outage(now: 0)
        outage.routeOpened(isToAnotherMaster: true, now: 0)
        outage.linkFailed(openedAt: 100)
        outage.watchReported(isGone: isGone, now: 150)
        outage.routeClosed(now: 200)
        outage.routeOpened(isToAnotherMaster: false, now: 5000)
        #expect(outage.hasLasted(1000, now: 5001) == isGone)
    }
}
