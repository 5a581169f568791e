import LocalCluster
import Testing

extension RealServers {
    @Suite("Long pipelines over HTTP") struct HTTPPipelines {
        @Test("each response is the one that its request gets alone, whatever comes before it") func mixedReplies() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--threads", "1"])
            try redis.client().command("MSET", "plain", "v", "quoted", "a\"b", "long", String(repeating: "x", count: 5000))
            let paths = [
                "/GET/plain", "/STRLEN/long", "/PING", "/GET/none", "/GET/quoted", "/GET/long", "/INCR/plain", "/GET/plain.txt", "/1/GET/plain",
                "/MGET/plain/none",
            ]
            let alone = try paths.map { try proxy.http().get($0) }
            let pairs = paths.indices.flatMap { first in paths.indices.flatMap { [first, $0] } }
            let clients = try [pairs + pairs, pairs.reversed() + pairs].map { (client: try proxy.http(), order: $0) }
            for (client, order) in clients { try client.send(order.map { "GET \(paths[$0]) HTTP/1.1\r\nHost: localhost\r\n\r\n" }.joined()) }
            for (client, order) in clients {
                for index in order {
                    let response = try client.response()
                    try #require(response.body == alone[index].body && response.fields == alone[index].fields, "\(paths[index])")
                }
            }
        }
    }
}
