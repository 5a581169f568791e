import Bytes
import EventLoop
import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Status page") struct TheStatusPage {
        @Test("the page shows the new master after a failover and notifies browsers of the change")
        func thePageShowsTheNewMasterAfterAFailoverAndNotifiesBrowsersOfTheChange() throws {
            let cluster = try LocalCluster.started()
            let proxy = try cluster.mastergate(["--redis-client-name", "secret-looking<b>"])
            try proxy.awaitReady()
            let old = cluster.servers[0].port
            let page = try proxy.admin("/")
            #expect(page.status == 200)
            #expect(page.fields["content-type"] == "text/html; charset=utf-8")
            #expect(page.fields["content-security-policy"]?.hasPrefix("default-src 'none';") == true)
            #expect(page.text.contains("127.0.0.1:\(old)</h1>"))
            #expect(page.text.contains("client_name: secret-looking&lt;b&gt;") || page.text.contains("secret-looking&lt;b&gt;"))

            let events = try BlockingStream(SocketAddress(try #require(IPAddress("127.0.0.1")), port: proxy.adminPort), timeoutMilliseconds: 20_000)
            try events.write(Array("GET /events HTTP/1.1\r\nHost: x\r\n\r\n".utf8))
            try cluster.killMaster()
            let new = try cluster.awaitSwitch(from: old)
            try Patience.wait("the page to show the new master") { try proxy.admin("/?part=body").text.contains("127.0.0.1:\(new)</h1>") }
            var told = ""
            while !told.contains("data: changed\n\n") {
                let more = try events.read()
                guard !more.isEmpty else { break }
                told += String(decoding: more, as: UTF8.self)
            }
            #expect(told.contains("Content-Type: text/event-stream") && told.contains("data: changed\n\n"))

            // A checkup can come before the other replica follows the new master. The state is then "degraded" until the next checkup.
            var facts: [String: Any] = [:]
            try Patience.wait("the state to be serving") {
                facts = try #require(try JSONSerialization.jsonObject(with: Data(proxy.admin("/?format=json").body)) as? [String: Any])
                return facts["state"] as? String == "serving"
            }
            #expect(((facts["masters"] as? [[String: Any]])?.first)?["master"] as? String == "127.0.0.1:\(new)")
            #expect((facts["configuration"] as? String)?.contains("sentinel:") == true)
            #expect((facts["problems"] as? [[String: Any]])?.isEmpty == false)
        }

        @Test("a command tried on the page is subject to the gateway's rules") func aCommandTriedOnThePageIsSubjectToTheGatewaysRules() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--http-password", "web", "--http-user", "w", "--http-acl", "-flushall"])
            func put(_ query: String, _ fields: String = "") throws -> HTTPClient.Response {
                let client = try HTTPClient(port: proxy.adminPort)
                try client.send("PUT /try?\(query) HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 0\r\n\(fields)\r\n")
                return try client.response()
            }
            let login = "login=" + Data("w:web".utf8).base64EncodedString().replacingOccurrences(of: "=", with: "%3D")
            #expect(try put("path=%2FSET%2Fk%2Fhello%2520world&\(login)").text == #"{"SET":[true,"OK"]}"#)
            #expect(
                try put("path=%2FGET%2Fk.raw&\(login)").text == "$11\r\nhello world\r\n"
                    || put("path=%2FGET%2Fk&\(login)").text == #"{"GET":"hello world"}"#)
            #expect(try put("path=%2FGET%2Fk").text.hasPrefix("401"))
            #expect(try put("path=%2FFLUSHALL&\(login)").text.hasPrefix("403"))
            #expect(try put("path=%2FGET%2Fk%0D%0AX:y").status == 400)
            #expect(try put("path=%2FGET%2Fk&\(login)", "Origin: http://evil.example\r\n").status == 403)
            #expect(try proxy.admin("/try").text.contains("Try a command"))
            let strict = try redis.mastergate(["--http-allow", "10.0.0.0/8"])
            let client = try HTTPClient(port: strict.adminPort)
            try client.send("PUT /try?path=%2FGET%2Fk HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 0\r\n\r\n")
            #expect(try client.response().status == 403)
            // No connection is left over.
            #expect(try proxy.metric("mastergate_client_connections{listener=\"http\"}") == 0)
        }

        @Test("the page shows clients and slow commands") func thePageShowsClientsAndSlowCommands() throws {
            let redis = try RedisServer(["--enable-debug-command", "yes"])
            let proxy = try redis.mastergate(["--threads", "1"])
            let client = try proxy.resp()
            #expect(try client.command("CLIENT", "SETNAME", "billing") == .ok)
            #expect(try client.command("GET", "user:1") == .null)
            #expect(try redis.client().command("DEBUG", "SLEEP", "0.1") == .ok)
            let sent = try proxy.metric("mastergate_commands_total") ?? 0
            redis.process.signal(SIGSTOP)
            try client.send("GET", "a-key-whose-name-is-long-and-may-tell-much")
            try proxy.awaitCommands(sent + 1)
            usleep(100_000)
            redis.process.signal(SIGCONT)
            #expect(try client.reply() == .null)
            // A page does not wait for the SLOWLOG of a server that is late.
            try Patience.wait("the server's slow command") { try proxy.admin("/").text.contains("<code>DEBUG</code>") }
            let page = try proxy.admin("/").text
            #expect(!page.contains("a-key-whose-name-is-long"))
            for part in ["billing", "<code>GET</code>", "<code>DEBUG</code>", " at Redis</code>", "Clients that hold most memory"] {
                #expect(page.contains(part), "\(part)")
            }
        }

        @Test("the page masks passwords") func thePageMasksPasswords() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--client-password", "hunter2hunter2"])
            for path in ["/", "/?format=json"] {
                let text = try proxy.admin(path).text
                #expect(text.contains("password"))
                #expect(!text.contains("hunter2"))
            }
        }
    }
}
