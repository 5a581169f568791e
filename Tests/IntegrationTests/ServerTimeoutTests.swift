import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// A server that closes idle connections (`timeout`).
    @Suite("Server timeout") struct ServerTimeout {
        @Test("idle links are closed before the server would close them") func idleLinksAreClosedBeforeTheServerWouldCloseThem() throws {
            let redis = try RedisServer(["--timeout", "1", "--loglevel", "verbose"])
            func closedCount() throws -> Int {
                try String(contentsOfFile: "\(redis.folder.path)/redis.log", encoding: .utf8).components(separatedBy: "Closing idle client").count - 1
            }
            let proxy = try redis.mastergate(["--threads", "1"])
            let client = try proxy.resp()
            #expect(try client.command("SELECT", "3") == .ok)
            #expect(try client.command("INCR", "n") == .integer(1))
            // The proxy learns the timeout from the first links that the server closes. They were all made together and end
            // together.
            try Patience.wait("the server to close what lies idle") { try closedCount() > 0 }
            #expect(try client.command("INCR", "n") == .integer(2))
            try Patience.wait("all of these to be closed") { try redis.client().command("CLIENT", "LIST").text?.contains(" idle=1 ") == false }
            let before = try closedCount()
            for count: Int64 in 3...5 {
                // The proxy must close the idle link before the server does.
                try Patience.wait("the link to be let go") { try redis.client().command("CLIENT", "LIST").text?.contains(" cmd=incr ") == false }
                #expect(try client.command("INCR", "n") == .integer(count))
            }
            #expect(try closedCount() - before == 0)
        }
    }
}
