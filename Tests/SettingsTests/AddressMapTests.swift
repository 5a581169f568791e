import Bytes
import Testing

@testable import Settings

@Suite("The map of announced addresses")
struct AddressMapTests {
    @Test(
        "a whole address wins over its host, and a host keeps its port",
        arguments: [
            ("10.0.0.1:6379", "127.0.0.1:16379"), ("10.0.0.1:6380", "near:6380"), ("REDIS-1:7000", "[::1]:7000"), ("[fd00:0::1]:5", "far:5"),
            ("10.0.0.2:6379", "10.0.0.2:6379"),
        ])
    func lookup(announced: String, reachable: String) throws {
        let map = AddressMap(["10.0.0.1:6379=127.0.0.1:16379", "10.0.0.1=near", "redis-1=::1", "fd00::1=far"])
        #expect(map[try #require(Endpoint(announced, defaultPort: nil))].description == reachable)
    }

    @Test(
        "an entry needs two hosts, and no host is led to one port",
        arguments: ["a:1", "a:1=", "=b", "a=b=c", "a=b:1", "a:70000=b", "*=b", "10.0.*=b"])
    func refused(entry: String) { #expect(throws: SettingFault.self) { try SettingType.addressMap.parse(entry) } }

    @Test("items that are separated by a space are told to use commas")
    func spaces() {
        let fault = #expect(throws: SettingFault.self) { try SettingType.endpoints(defaultPort: 26379).parse("a:26379 b:26379") }
        #expect(fault?.message.hasSuffix("separate the items by commas, not by spaces") == true)
    }
}
