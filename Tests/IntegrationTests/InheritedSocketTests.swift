import Bytes
import EventLoop
import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Inherited listeners") struct InheritedListeners {
        /// Socket activation as systemd does it (sd_listen_fds(3)). The arguments are a port and a command.
        private static let activator = """
            import os, socket, sys
            listener = socket.create_server(("127.0.0.1", int(sys.argv[1])))
            os.dup2(listener.fileno(), 3)
            os.set_inheritable(3, True)
            os.execve(sys.argv[2], sys.argv[2:], os.environ | {"LISTEN_FDS": "1", "LISTEN_PID": str(os.getpid())})
            """

        @Test("an inherited socket is served and not bound again") func anInheritedSocketIsServedAndNotBoundAgain() throws {
            let redis = try RedisServer()
            let port = try FreePort.next()
            let admin = try FreePort.next()
            let log = "\(redis.folder.path)/activated.log"
            let process = try ChildProcess(
                [
                    "python3", "-c", Self.activator, "\(port)", Program.path, "run", "--upstream", "127.0.0.1:\(redis.port)", "--listen",
                    "127.0.0.1:\(port)",
                    "--http", "off", "--admin", "127.0.0.1:\(admin)",
                ], output: .file(log))
            redis.folder.entrust(process)
            try Patience.wait("the socket to listen") {
                (try? BlockingStream(SocketAddress(#require(IPAddress("127.0.0.1")), port: port), timeoutMilliseconds: 1000)) != nil
            }
            let client = try RESPClient(port: port)
            #expect(try client.command("PING") == .simpleString("PONG"))
            #expect(try redis.folder.read("activated.log").contains("inherited=true"))
        }
    }
}
