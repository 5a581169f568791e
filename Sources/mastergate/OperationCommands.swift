import ArgumentParser
import Bytes
import EventLoop
import FoundationEssentials
import LocalCluster
import Settings

/// The address and token of a running Mastergate's admin port.
struct AdminOptions: ParsableArguments {
    @Option(help: ArgumentHelp("The admin port of the running Mastergate", valueName: "host:port")) var admin = "127.0.0.1:9379"

    @Option(
        help: ArgumentHelp(
            "The admin.token of the running Mastergate; needed unless admin.commands_allow is set for this address (MASTERGATE_ADMIN_TOKEN)",
            valueName: "token"))
    var token: String?

    /// Only an error from here comes with the usage of the command itself.
    func validate() throws { _ = try endpoint() }

    private func endpoint() throws -> Endpoint {
        guard let endpoint = Endpoint(admin, defaultPort: 9379) else { throw ValidationError("--admin \(admin): not host:port") }
        return endpoint
    }

    /// Sends one request and returns the response.
    ///
    /// - Throws: `ExitCode` if there is no response, after printing the reason.
    func ask(_ method: String, _ target: String, timeoutMilliseconds: Int) throws -> HTTPAnswer {
        let endpoint = try endpoint()
        do {
            let addresses = try Resolver.addresses(of: endpoint.host, port: endpoint.port).get()
            let token: String? = try resolvedToken()
            let stream = try BlockingStream(anyOf: addresses, timeoutMilliseconds: timeoutMilliseconds)
            return try HTTPAnswer(to: method, target, token: token, on: stream)
        } catch let error as IOError {
            throw ExitCode.failure.saying("\(error); is Mastergate running, with its admin port at \(admin)?\n")
        }
    }

    /// Sends an operator's command and prints the response. Exits with an error if the command was refused.
    ///
    /// - Parameter path: on the admin port, if it differs from the command.
    func give(_ command: String, at path: String? = nil, to masterName: String?, parameter: URLQueryItem? = nil) throws {
        var target: URLComponents = URLComponents()
        target.queryItems = [masterName.map { URLQueryItem(name: "master", value: $0) }, parameter].compactMap(\.self)
        // A pause waits for commands in flight and a failover for the new master. Both respond within 30 s.
        let answer = try ask("PUT", "/\(path ?? command)?\(target.percentEncodedQuery ?? "")", timeoutMilliseconds: 40_000)
        // The gateway takes the path for a command of Redis, and answers in JSON.
        guard !answer.text.hasPrefix("{") else { throw refuseOtherPort() }
        guard answer.status == 200 else { throw ExitCode.failure.saying("\(command): \(answer.text)") }
        StandardStreams.writeOutput(answer.text)
    }

    func refuseOtherPort() -> ExitCode { ExitCode.failure.saying("\(admin) is not an admin port of Mastergate\n") }

    /// Returns the token, which is written like the setting.
    private func resolvedToken() throws -> String? {
        let environment = ProcessEnvironment.variables()
        do {
            let reference = SecretReference(token ?? environment["MASTERGATE_ADMIN_TOKEN"] ?? "")
            let found = try reference.resolve(isList: false, environment: environment) { try BoundedFile.read($0) }
            return found.secrets.first.map { String(decoding: $0.revealedBytes, as: UTF8.self) }
        } catch {
            throw ExitCode.validationFailure.saying("mastergate: --token: \(error.message)\n")
        }
    }
}

/// What `--master-name` means to each command.
extension ArgumentHelp {
    fileprivate static var onePool: ArgumentHelp { ArgumentHelp("The pool or master; needed if there are several", valueName: "name") }
    fileprivate static var anyPool: ArgumentHelp { ArgumentHelp("The pool or master; the default is all of them", valueName: "name") }
    fileprivate static var noPool: ArgumentHelp { ArgumentHelp("Has no effect, because this command is for the whole process", valueName: "name") }
}

struct FailoverCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "failover", abstract: "Move the master to a replica, while commands wait.",
        discussion: "Asks a running Mastergate through its admin port, and prints the new master.")
    @OptionGroup var admin: AdminOptions
    @Option(help: .onePool) var masterName: String?
    @Flag(help: "Replace a dead master, or move the master although a finding says that something will fail afterwards") var force = false
    func run() throws { try admin.give("failover", to: masterName, parameter: force ? URLQueryItem(name: "force", value: "true") : nil) }
}

/// `mastergate allow-restore`: keeps every instance from undoing the restoration of a backup.
struct AllowRestoreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "allow-restore", abstract: "Let the master come back with older data, to restore a backup.",
        discussion: """
            A master that comes back with older data is replaced by a replica (failover.empty_master). Run this command at \
            one instance before you stop the master. The permission applies to all instances. It ends after an hour, or when the replicas \
            have copied the backup.
            """)
    @OptionGroup var admin: AdminOptions
    @Option(help: .onePool) var masterName: String?
    @Flag(help: "End the permission") var revoke = false
    func run() throws {
        try admin.give("allow-restore", at: "allow_restore", to: masterName, parameter: revoke ? URLQueryItem(name: "state", value: "off") : nil)
    }
}

struct PauseCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pause", abstract: "Make all commands wait until `mastergate resume`.",
        discussion: """
            Returns when Redis has answered the commands in flight. Clients stay connected, and new clients can connect. \
            A command that has waited for failover.pause_hold is refused.
            """)
    @OptionGroup var admin: AdminOptions
    @Option(help: .anyPool) var masterName: String?
    func run() throws { try admin.give("pause", to: masterName) }
}

struct ResumeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "resume", abstract: "End a pause.")
    @OptionGroup var admin: AdminOptions
    @Option(help: .anyPool) var masterName: String?
    func run() throws { try admin.give("resume", to: masterName) }
}

struct ReloadCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reload", abstract: "Read the configuration and its secrets again, without closing a connection.",
        discussion: "SIGHUP does the same. If the configuration is invalid, this command prints the errors, and no setting changes.")
    @OptionGroup var admin: AdminOptions
    @Option(help: .noPool) var masterName: String?
    func run() throws { try admin.give("reload", to: masterName) }
}

struct UpgradeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "upgrade", abstract: "Start the newly installed program, and hand the ports over to it without a failed request.",
        discussion: """
            SIGUSR2 does the same. The running Mastergate starts a new process with the same arguments, and passes its listening sockets on. \
            Once the new process has found the master, it gets all new connections. The old process serves its clients until they leave, \
            or until upgrade_timeout. If the new process fails, the old process keeps serving, and this command prints the reason.
            """)
    @OptionGroup var admin: AdminOptions
    @Option(help: .noPool) var masterName: String?
    func run() throws { try admin.give("upgrade", to: masterName) }
}
