import ArgumentParser
import EventLoop

/// `mastergate health`: for the health checks of containers and load balancers.
struct HealthCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "health", abstract: "Check whether a running Mastergate can serve commands.",
        discussion: "Asks /readyz at the admin port. Exits with 0 if the master is known, confirmed and answering. Otherwise prints the reason.")
    @Flag(help: "Check only that the process responds, regardless of Redis") var live = false
    @Flag(help: "Succeed too while commands wait for a new master, until failover.hold has ended") var holdingOk = false
    @OptionGroup var admin: AdminOptions

    func run() throws {
        let answer = try admin.ask("GET", live ? "/livez" : holdingOk ? "/readyz?holding=ok" : "/readyz", timeoutMilliseconds: 3000)
        // Another port, such as the gateway's, might answer any request with 200.
        guard answer.status == 200, answer.text.hasPrefix(live ? "ok" : "ready") else {
            throw answer.status == 503 ? ExitCode.failure.saying(answer.text) : admin.refuseOtherPort()
        }
        StandardStreams.writeOutput(answer.text)
    }
}

struct StatusCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Print the master, the sentinels, the replicas, the last failovers and the findings.")
    @Flag(help: "Print the full status as JSON") var json = false
    @OptionGroup var admin: AdminOptions

    func run() throws {
        let answer = try admin.ask("GET", json ? "/?format=json" : "/status?format=text", timeoutMilliseconds: 5000)
        guard answer.status == 200, json ? answer.text.contains("\"masters\":[") : answer.text.hasPrefix("mastergate: ") else {
            // The admin port refuses in plain text, the gateway in JSON.
            let isOurs = answer.status != 200 && !answer.text.hasPrefix("{")
            throw isOurs ? ExitCode.failure.saying(answer.text) : admin.refuseOtherPort()
        }
        StandardStreams.writeOutput(answer.text)
    }
}
