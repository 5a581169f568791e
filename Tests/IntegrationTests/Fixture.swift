import EventLoop
import Foundation
import LocalCluster
import RESP
import TestSupport
import Testing

/// The parent of all suites that start real servers. Within a process they run one after another: they block their thread, and share
/// its environment. `Tests/Tools/run-tests.py` runs several processes side by side.
@Suite(
    "Real servers", .serialized, .exclusive, .endedIfItHangs, StallsIgnored(), .needsRedis(isInstalled: RedisProgram.isInstalled),
    .needs("redis-cli", "curl", "openssl", "python3"))
struct RealServers {}

/// After a stall of its own, Mastergate holds all commands. On a busy machine that would happen by chance, so every Mastergate that a
/// test starts inherits a long limit. A test of stalls overrides the limit by a flag.
struct StallsIgnored: SuiteTrait {
    func prepare(for test: Test) { setenv("MASTERGATE_FAILOVER_STALL_LIMIT", "1h", 1) }
}

/// The program under test, built next to the tests.
enum Program {
    static var path: String {
        let tests = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? ""
        // Under `swift test` the process is a helper of the toolchain, and the test bundle's path is among its arguments.
        let bundle = CommandLine.arguments.first { $0.hasSuffix(".xctest") } ?? tests
        let folder = URL(fileURLWithPath: bundle).deletingLastPathComponent().path
        return folder + "/mastergate"
    }

    /// Runs the program until it exits and returns its exit code and output.
    static func run(_ arguments: [String], in folder: TemporaryFolder, seconds: Int = 60) throws -> (code: Int32?, output: String) {
        try Tool.run([path] + arguments, in: folder, seconds: seconds)
    }
}

/// Runs other programs until they exit.
enum Tool {
    static func run(_ words: [String], in folder: TemporaryFolder, seconds: Int = 60) throws -> (code: Int32?, output: String) {
        let file = "\(folder.path)/output-\(UUID().uuidString)"
        let process = try ChildProcess(words, output: .file(file))
        folder.entrust(process)
        if !process.wait(milliseconds: seconds * 1000) { process.kill9() }
        return (process.exitCode, (try? String(contentsOfFile: file, encoding: .utf8)) ?? "")
    }
}

extension LocalCluster {
    /// Returns a cluster that does not run yet. Its sentinels overlook the stalls of a busy machine, until ``killMaster()``.
    static func prepared(_ change: (inout Options) -> Void = { _ in }) throws -> LocalCluster {
        var options = Options()
        options.downAfterMilliseconds = 20_000
        change(&options)
        return try LocalCluster(options, folderPrefix: "mastergate-test")
    }

    /// Starts a cluster and returns it.
    static func started(_ change: (inout Options) -> Void = { _ in }) throws -> LocalCluster {
        let cluster = try prepared(change)
        try cluster.startServers()
        try cluster.startSentinels()
        // A replica counts as online up to a second before its master sends it writes. A failover would lose those.
        let master = try cluster.client(cluster.servers[0], timeoutMilliseconds: 30_000)
        try master.command("SET", "replicated", "1")
        try master.command("DEL", "replicated")
        try master.command("WAIT", "\(cluster.options.replicaCount)", "0")
        return cluster
    }

    /// Starts Mastergate in front of the cluster, without waiting until it is ready.
    func mastergate(_ arguments: [String] = [], sentinels: String? = nil) throws -> MastergateProcess {
        try MastergateProcess(
            executable: Program.path,
            ["--sentinel", sentinels ?? sentinelList, "--threads", "2", "--failover-hold", "30s"] + arguments, in: folder)
    }

    /// Kills the first master, and lets the running sentinels miss it soon, so that they elect a leader and promote a replica.
    func killMaster() throws {
        servers[0].process?.kill9()
        for sentinel in sentinels where sentinel.process?.isRunning == true {
            try sentinelClient(sentinel).command("SENTINEL", "SET", options.masterName, "down-after-milliseconds", "1200")
        }
    }

    /// Forces a failover, waits until every running sentinel names the new master, and returns its port.
    func failOver(asking sentinel: Node? = nil, ignoring stopped: [Node] = []) throws -> UInt16 {
        let asked = sentinel ?? sentinels[0]
        let old = try #require(try masterPort(by: asked))
        try Patience.wait("SENTINEL FAILOVER to be accepted") {
            try self.sentinelClient(asked).command("SENTINEL", "FAILOVER", self.options.masterName) == .simpleString("OK")
        }
        return try awaitSwitch(from: old, ignoring: stopped)
    }

    /// Waits until every running sentinel names a master other than `old`, and returns its port.
    func awaitSwitch(from old: UInt16, ignoring stopped: [Node] = []) throws -> UInt16 {
        var new: UInt16 = old
        for sentinel in sentinels where !stopped.contains(where: { $0 === sentinel }) {
            try Patience.wait("\(sentinel.name) to name the new master") {
                let port = try self.masterPort(by: sentinel)
                if let port, port != old { new = port }
                return port != nil && port != old
            }
        }
        return new
    }

    /// Returns the port of the server that commands sent through `proxy` reach.
    func portBehind(_ proxy: MastergateProcess) throws -> UInt16? {
        let client = try proxy.resp()
        if !options.password.isEmpty { try client.command("AUTH", options.password) }
        return try client.command("CONFIG", "GET", "port").elements?.last?.text.flatMap(UInt16.init)
    }
}

extension MastergateProcess {
    /// Returns the first master's entry in `/status`.
    func firstMaster() throws -> [String: Any] {
        let page = try admin("/status").body
        let object = try JSONSerialization.jsonObject(with: Data(page)) as? [String: Any]
        return try #require((object?["masters"] as? [[String: Any]])?.first)
    }

    /// Sends an operator's command to the admin port. The same through the program takes a debug build most of a second.
    @discardableResult
    func order(_ target: String) throws -> HTTPClient.Response {
        try HTTPClient(port: adminPort, timeoutMilliseconds: 60_000).request("PUT", target)
    }

    var log: String { (try? String(contentsOfFile: logPath, encoding: .utf8)) ?? "" }

    /// Waits until `count` commands have been sent to Redis since the start.
    func awaitCommands(_ count: Int) throws {
        try Patience.wait("\(count) commands to be sent") { try self.metric("mastergate_commands_total") ?? 0 >= count }
    }

    /// Waits until replies wait in the proxy for a client to read them.
    func awaitUnreadReplies() throws {
        try Patience.wait("replies that nobody reads") { try self.metric("mastergate_buffer_bytes{side=\"client\"}") ?? 0 > 0 }
    }

    /// Returns the value of the metric `prefix`, which may include some of its labels; nil if there is none.
    func metric(_ prefix: String) throws -> Int? {
        let samples = try admin("/metrics").text.split(separator: "\n").filter { $0.hasPrefix(prefix + " ") || $0.hasPrefix(prefix + "{") }
        // Without labels this is the sum over all of them.
        return samples.isEmpty ? nil : samples.reduce(0) { $0 + ($1.split(separator: " ").last.flatMap { Int($0) } ?? 0) }
    }
}

extension ChildProcess {
    /// Waits for the end of the process. The limit only guards against a hang.
    func ends() -> Bool { wait(milliseconds: 30_000) }
}

extension [UInt8] {
    /// Returns `count` bytes that repeat `period`. Made one by one, megabytes take a debug build seconds.
    init(cycling period: ClosedRange<UInt8>, count: Int) {
        self.init(period)
        while self.count < count { self += self }
        removeLast(self.count - count)
    }
}

extension RESPClient {
    /// Reads until the proxy refuses. Right after a kill, a command can still take the link to the dead master, and then gets UNKNOWN.
    func awaitLossOfMaster() throws {
        try Patience.wait("the loss to be seen") {
            guard case .error(let text) = try command("GET", "k") else { return false }
            return text.hasPrefix("NOMASTER ")
        }
    }
}

extension ReplyValue {
    static func bulk(_ text: String) -> ReplyValue { .bulkString(Array(text.utf8)) }
    static let ok = ReplyValue.simpleString("OK")
}
