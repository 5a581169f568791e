import EventLoop
import Glibc

/// A Mastergate in its own process, on ports of 127.0.0.1, for the demo and for tests.
package final class MastergateProcess {
    package let respPort: UInt16
    package let httpPort: UInt16
    package let adminPort: UInt16
    package let logPath: String
    package let process: ChildProcess

    /// Starts `executable` with `arguments` and three ports. It must serve when it is given no command. Its log goes to `folder`.
    ///
    /// - Parameters:
    ///   - preferringUsualPorts: whether to use 6379, 7379 and 9379 if they are free.
    ///   - launcher: words to put before the executable, for a program that prepares its environment.
    /// - Throws: ``IOError`` if the program cannot be started.
    package init(
        executable: String, _ arguments: [String], in folder: TemporaryFolder, preferringUsualPorts: Bool = false,
        launcher: [String] = []
    ) throws {
        respPort = try Self.port(preferringUsualPorts ? 6379 : nil)
        httpPort = try Self.port(preferringUsualPorts ? 7379 : nil)
        adminPort = try Self.port(preferringUsualPorts ? 9379 : nil)
        logPath = "\(folder.path)/mastergate-\(respPort).log"
        let ports = ["--listen", "127.0.0.1:\(respPort)", "--http", "127.0.0.1:\(httpPort)", "--admin", "127.0.0.1:\(adminPort)"]
        process = try ChildProcess(launcher + [executable] + ports + arguments, output: .file(logPath))
        folder.entrust(process)
    }

    deinit { process.kill9() }

    private static func port(_ preferred: UInt16?) throws -> UInt16 {
        guard let preferred, let loopback = Resolver.loopbackV4 else { return try FreePort.next() }
        let isFree = try? Listener(EventLoop(), on: SocketAddress(loopback, port: preferred)) { $0.refuse(with: []) }
        return isFree != nil ? preferred : try FreePort.next()
    }

    /// Waits until `/readyz` succeeds.
    ///
    /// - Throws: ``IOError`` if it does not in time, or if the process has ended.
    package func awaitReady(seconds: Int = 20) throws {
        var lastAnswer = ""
        do {
            try Patience.wait("Mastergate to be ready", seconds: seconds) {
                guard process.isRunning else { return true }
                do {
                    let response = try get("/readyz", at: adminPort)
                    lastAnswer = response.text
                    return response.status == 200
                } catch {
                    lastAnswer = "\(error)"
                    return false
                }
            }
        } catch { throw IOError("wait for Mastergate to be ready", detail: "not within \(seconds) s; /readyz: \(lastAnswer)") }
        guard process.isRunning else { throw IOError("mastergate", detail: "ended at once; its log: \(logPath)") }
    }

    /// Returns a Redis client connected to the proxy.
    package func resp(timeoutMilliseconds: Int = 30_000) throws -> RESPClient {
        try RESPClient(port: respPort, timeoutMilliseconds: timeoutMilliseconds)
    }

    package func get(_ target: String, at port: UInt16) throws -> HTTPAnswer {
        let addresses: [SocketAddress] = try Resolver.addresses(of: "127.0.0.1", port: port).get()
        return try HTTPAnswer(to: "GET", target, on: BlockingStream(anyOf: addresses, timeoutMilliseconds: 30_000))
    }

    /// Stops the process with SIGTERM, or kills it if that takes too long.
    package func stop() {
        process.signal(SIGTERM)
        if !process.wait(milliseconds: 3000) { process.kill9() }
    }
}
