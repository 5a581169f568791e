import Testing

@testable import Fanout
@testable import Routing

@Suite("The map of a cluster") struct ClusterMapTests {
    private let map = ClusterMap(
        owners: Array(repeating: 1, count: HashSlot.count), states: [2: ClusterMap.MasterState(), 3: ClusterMap.MasterState()],
        addresses: ["10.0.0.1:6379": 1, "one.example:6379": 1, "10.0.0.1:6380": 2, "10.0.0.2:6379": 3])

    @Test("a redirection finds its node by address, by name, and by port alone on the host of the node that answered")
    func redirections() {
        #expect(map.node(host: "10.0.0.2", port: 6379, asked: 1) == 3)
        #expect(map.node(host: "one.example", port: 6379, asked: 3) == 1)
        #expect(map.node(host: "", port: 6380, asked: 1) == 2)
        #expect(map.node(host: "", port: 6380, asked: 3) == nil)
    }

    @Test("a node's report has its name, if it has one")
    func names() throws {
        func hostname(_ places: String) -> String?? {
            ClusterReport("07c37df 127.0.0.1:30004@31004\(places) myself,master - 0 1426238317239 4 connected 0-5460")?.myself?.hostname
        }
        #expect(hostname("") == .some(nil))
        #expect(hostname(",one.example") == "one.example")
        #expect(hostname(",,shard-id=1") == .some(nil))
    }
}
