import Testing

@testable import Fanout
@testable import Routing

@Suite("Redirections") struct RedirectionTests {
    private func read(_ text: String) -> Redirection? { Redirection(Array("\(text)\r\n".utf8).span) }

    @Test("MOVED and ASK name a slot and a node") func nodes() {
        #expect(read("-MOVED 3999 127.0.0.1:6381") == .moved(slot: 3999, host: "127.0.0.1", port: 6381))
        #expect(read("-ASK 3999 redis-1.local:6381") == .ask(slot: 3999, host: "redis-1.local", port: 6381))
        #expect(read("-MOVED 0 2001:db8::1:6379") == .moved(slot: 0, host: "2001:db8::1", port: 6379))
    }

    @Test("without a host, the node has that of the one that answered") func sameHost() {
        #expect(read("-MOVED 12182 :21403") == .moved(slot: 12182, host: "", port: 21403))
        let map = ClusterMap(owners: [0, 1, 2], addresses: ["10.0.0.1:7000": 0, "10.0.0.1:7001": 1, "10.0.0.2:7001": 2])
        #expect(map.node(host: "", port: 7001, asked: 0) == 1 && map.node(host: "", port: 7001, asked: 2) == 2)
        #expect(map.node(host: "10.0.0.2", port: 7001, asked: 0) == 2 && map.node(host: "10.0.0.3", port: 7001, asked: 0) == nil)
    }

    @Test(
        "other refusals name no node",
        arguments: [
            ("-TRYAGAIN Multiple keys request during rehashing of slot", Redirection.tryAgain), ("-CLUSTERDOWN The cluster is down", .unavailable),
            ("-CLUSTERDOWN Hash slot not served", .unavailable),
        ]) func refusals(_ text: String, _ expected: Redirection)
    { #expect(read(text) == expected) }

    @Test(
        "everything else is a reply",
        arguments: [
            "+OK", "-ERR no", "-MOVED", "-MOVED x", "-MOVED 16384 a:1", "-MOVED -1 a:1", "-MOVED 1 a", "-MOVED 1 a:99999", "-MOVEDX 1 a:1", "-ASKING",
            "$4\r\n-ASK", "-CROSSSLOT Keys in request don't hash to the same slot", "",
        ]) func replies(_ text: String)
    { #expect(read(text) == nil) }
}
