import Forwarding
import Testing

@Suite("What the end of a client's input means") struct ClientEndingTests {
    @Test("a client may have given up only if it had waited when its end arrived", arguments: [(0, true), (600, true), (700, false), (2000, false)])
    func lateNotice(endAge: Int, isDoubted: Bool) {
        var peer = ClientWait.Peer()
        peer.input = .ended
        peer.silentMilliseconds = 900
        #expect(ClientWait.ending(of: peer, graceMilliseconds: 200, endAge: endAge, .inFlight) == (isDoubted ? .doubted : .awaitsReplies))
    }

    @Test("a client that wants no replies has not given up") func silenced() {
        var peer = ClientWait.Peer()
        peer.input = .ended
        peer.silentMilliseconds = 900
        peer.wantsNoReplies = true
        #expect(ClientWait.ending(of: peer, graceMilliseconds: 200, endAge: 0, .inFlight) == .awaitsReplies)
    }
}
