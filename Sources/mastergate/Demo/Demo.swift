import EventLoop
import Glibc
import LocalCluster

/// The running demo: Redis servers, and Mastergate in its own process.
final class Demo {
    private let servers: any DemoServers
    let proxy: MastergateProcess
    /// The current process of the service. It changes when `mastergate upgrade` replaces the first one.
    private var serviceID: Int32
    private let pidFile: String

    /// Starts Mastergate in front of `servers`, and waits until it is ready.
    ///
    /// - Parameter isInteractive: whether somebody will connect. Only then are the usual ports taken, for which two demos would race.
    init(_ servers: any DemoServers, options: [String], isInteractive: Bool) throws {
        self.servers = servers
        do {
            try Self.checkInterrupted()
            pidFile = "\(servers.folder.path)/mastergate.pid"
            proxy = try MastergateProcess(
                executable: "/proc/self/exe",
                servers.arguments + options + ["--pidfile", pidFile], in: servers.folder, preferringUsualPorts: isInteractive)
            serviceID = proxy.process.processID
            try proxy.awaitReady()
        } catch {
            servers.stop()
            throw error
        }
    }

    func stop() {
        followUpgrade()
        if serviceID != proxy.process.processID { kill(serviceID, SIGTERM) }
        proxy.stop()
        servers.stop()
    }

    private var isServed: Bool { serviceID == proxy.process.processID ? proxy.process.isRunning : kill(serviceID, 0) == 0 }

    private func followUpgrade() {
        guard let id = ProcessIdentity.readID(from: pidFile), id != serviceID else { return }
        serviceID = id
        servers.folder.entrust(id)
        Self.say("Upgraded: process \(id) is Mastergate now.")
    }

    static func say(_ line: String) { StandardStreams.writeOutput(line + "\n") }

    static func checkInterrupted() throws {
        if TerminationSignals.arrived(withinMilliseconds: 0) { throw DemoInterrupted() }
    }

    /// Kills a master while writing through the proxy, prints what happens, and checks that both front ends work afterwards.
    ///
    /// - Throws: if there is no failover, or if a front end cannot read and write afterwards.
    func showFailover(isLed: Bool) throws {
        try exerciseFronts(tag: "before")
        Self.say("Reads and writes work through 127.0.0.1:\(proxy.respPort) and http://127.0.0.1:\(proxy.httpPort).")
        try servers.showFailover(proxy, isLed: isLed)
        try exerciseFronts(tag: "after")
        Self.say("Reads and writes work through both fronts again.")
    }

    /// Writes and reads through both front ends.
    private func exerciseFronts(tag: String) throws {
        try Patience.wait("reads and writes through both fronts", seconds: 15) {
            let redis = try proxy.resp()
            guard try redis.command("SET", "demo:resp", tag) == .simpleString("OK"),
                try redis.command("GET", "demo:resp").text == tag
            else { return false }
            return try proxy.get("/SET/demo:http/\(tag)", at: proxy.httpPort).text == #"{"SET":[true,"OK"]}"#
                && proxy.get("/GET/demo:http", at: proxy.httpPort).text == #"{"GET":"\#(tag)"}"#
        }
    }

    /// Prints what to try and waits for Ctrl-C.
    func serveUntilInterrupted() throws {
        for (usual, port) in [(6379, proxy.respPort), (7379, proxy.httpPort), (9379, proxy.adminPort)] where port != usual {
            Self.say("Port \(usual) is taken: use \(port) in its place.")
        }
        Self.say(
            """

            \(servers.invitation(proxy))
              Watch:    http://127.0.0.1:\(proxy.adminPort)/ in a browser
              Log:      tail -f \(proxy.logPath)

            Ctrl-C ends everything and leaves nothing behind.
            """)
        while !TerminationSignals.arrived(withinMilliseconds: 1000) {
            followUpgrade()
            if let news = servers.revive() { Self.say(news) }
            guard isServed else { throw IOError("mastergate", detail: "ended unexpectedly") }
        }
        Self.say("\nStopping …")
    }
}
