import EventLoop
import LocalCluster
import RESP

/// A real `redis-server` for tests without a failover. Mastergate uses it as a fixed upstream.
final class RedisServer {
    let folder: TemporaryFolder
    let port: UInt16
    let process: ChildProcess
    private var proxies: [MastergateProcess] = []

    /// - Parameter isClusterNode: whether it is a node of a cluster.
    init(_ arguments: [String] = [], isClusterNode: Bool = false) throws {
        folder = try TemporaryFolder(prefix: "mastergate-test")
        port = try FreePort.next()
        // The default port of its bus may be taken, or beyond the last port.
        let cluster = isClusterNode ? ["--cluster-enabled", "yes", "--cluster-port", "\(try FreePort.next())"] : []
        process = try ChildProcess(
            [RedisProgram.path(in: folder), "--port", "\(port)", "--bind", "127.0.0.1", "--save", "", "--dir", folder.path] + cluster + arguments,
            output: .file("\(folder.path)/redis.log"))
        folder.entrust(process)
        let port = port
        try Patience.wait("redis-server to answer") {
            _ = try RESPClient(port: port).command("PING")
            return true
        }
    }

    deinit { process.kill9() }

    /// Restarts the server empty on the same port.
    func restart() throws -> ChildProcess {
        process.kill9()
        let again = try ChildProcess(
            [RedisProgram.path(in: folder), "--port", "\(port)", "--bind", "127.0.0.1", "--save", "", "--dir", folder.path],
            output: .file("\(folder.path)/redis2.log"))
        folder.entrust(again)
        let port = port
        try Patience.wait("redis-server to answer") {
            _ = try RESPClient(port: port).command("PING")
            return true
        }
        return again
    }

    func client() throws -> RESPClient { try RESPClient(port: port) }

    /// Starts Mastergate in front of the server and waits until it is ready.
    func mastergate(_ arguments: [String] = []) throws -> MastergateProcess {
        let proxy = try MastergateProcess(
            executable: Program.path, ["--upstream", "127.0.0.1:\(port)", "--threads", "2"] + arguments, in: folder)
        proxies.append(proxy)
        try proxy.awaitReady()
        return proxy
    }
}
