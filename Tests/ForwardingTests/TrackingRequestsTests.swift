import Testing

@testable import Forwarding

@Suite("The tracking of a connection") struct TrackingRequestsTests {
    private func request(_ options: String) -> [[UInt8]] { "CLIENT TRACKING ON \(options)".split(separator: " ").map { Array($0.utf8) } }

    @Test("prefixes add up, and a refused request leaves no trace") func prefixes() {
        let first = TrackingRequests(request("BCAST PREFIX a REDIRECT 7"))
        let second = TrackingRequests(request("BCAST PREFIX b"), after: first)
        _ = TrackingRequests(request("BCAST PREFIX refused"), after: second)
        let third = TrackingRequests(request("BCAST PREFIX c REDIRECT 8"), after: second)
        #expect(second.all == [request("BCAST PREFIX a"), request("BCAST PREFIX b")])
        #expect(third.all == second.all + [request("BCAST PREFIX c REDIRECT 8")])
        #expect(TrackingRequests(request("NOLOOP"), after: TrackingRequests(request("OPTIN"))).all == [request("NOLOOP")])
    }
}
