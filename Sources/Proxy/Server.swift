import EventLoop
import Glibc
import HTTPFrontend
import Logging
import Logs
import Observability
import Settings

/// The whole process: start, serve, drain, end.
package enum Server {
    /// Serves until a signal ends the process: SIGTERM lets requests in flight finish first, SIGINT does not. SIGHUP reopens the log file
    /// and reads the configuration again, including secrets and TLS files.
    ///
    /// - Parameter reread: reads the configuration again.
    /// - Throws: ``IOError`` if a listener, a loop or a TLS file cannot be created or read. Then nothing is served.
    package static func run(_ loaded: LoadedSettings, version: String, reread: @escaping (FollowedObjects) throws(SettingsErrors) -> LoadedSettings)
        throws
    {
        let settings = loaded.settings
        let threshold = LogThreshold(Logger.Level(settings.log.level))
        let format: StructuredLogHandler.Format = settings.log.format == .json ? .json : .text
        let file = try logFile(settings)
        let problems = RecentProblems()
        let writer = try LogWriter(file.map { .file($0) } ?? .standardError, bytesMax: settings.log.queueBytes) { count in
            StructuredLogHandler.line(format, .warning, "log lines dropped: they are written too slowly", [("lines", "\(count)")])
        } reopeningFailed: { error in
            StructuredLogHandler.line(format, .error, "the log file stays open as it is", [("error", "\(error)")])
        }
        let log = Logger(label: "mastergate") { _ in StructuredLogHandler(threshold, format: format, writer: writer, problems: problems) }
        let configuration = Configuration(loaded, threshold, problems, writer, reread)
        // The last lines may say why the service has ended.
        defer { writer.flush(milliseconds: lastLinesMilliseconds) }
        if settings.identity.isDaemon, let file { CrashReport.redirect(to: file) }
        // The successor of a background process is in the background already.
        let background = settings.identity.isDaemon && !InheritedSockets.haveBeenLeftByPredecessor ? try BackgroundProcess() : nil
        try serve(configuration, file, log, version) { background?.becameReady() }
    }

    /// Returns nil for standard error. Webdis logs there if its file cannot be opened.
    private static func logFile(_ settings: Settings) throws -> LogFile? {
        guard !settings.log.file.isEmpty else { return nil }
        do { return try LogFile(settings.log.file, syncsEachLine: settings.log.syncsEachLine) } catch {
            guard settings.http.gateway.isWebdis else { throw error }
            StandardStreams.writeError("warning: \(error); the log goes to standard error\n")
            return nil
        }
    }

    /// How long to wait at the end for the log to be written.
    private static let lastLinesMilliseconds = 1000

    /// - Parameter started: called once all listeners are bound.
    private static func serve(_ configuration: Configuration, _ file: LogFile?, _ log: Logger, _ version: String, started: () -> Void) throws {
        let settings = configuration.current.settings
        try configuration.logWriter.start()
        SystemLimits.ignoreBrokenPipes()
        let files = SystemLimits.raiseFileLimit()
        let loop = try EventLoop()
        let life = try ServerLife(loop, configuration, version: version, log)
        log.notice("starting", metadata: ["version": "\(version)", "loops": "\(life.loopCount)", "open_files_max": "\(files)"])
        let budget = DescriptorBudget(files: files, loops: life.loopCount, settings)
        budget.warn(log, files: files, configuration.current)
        try life.start(budget)
        let identity = settings.identity
        try ProcessIdentity.become(user: identity.user, group: identity.group, giving: life.socketFiles, file)
        if !life.isSuccessor {
            if !identity.pidFile.isEmpty { try ProcessIdentity.writeID(to: identity.pidFile) }
            ServiceNotification.ready()
        }
        started()
        life.run()
        if !identity.pidFile.isEmpty { ProcessIdentity.removeID(at: identity.pidFile) }
        log.notice("ended")
    }
}

/// The control loop, and everything that starts and ends with it.
private final class ServerLife {
    let loopCount: Int
    private let loop: EventLoop
    private let configuration: Configuration
    private var settings: Settings { configuration.current.settings }
    private let log: Logger
    private let control: ControlPlane
    private let delivery: AnyObject
    private var workers: [LoopThread<Worker>] = []
    private var loads: [LoopLoad] = []
    private let admissions = AdmissionCounts()
    private var fronts: [FrontListener] = []
    private var admin: AdminEndpoint?
    private var sentinelFront: SentinelFront?
    private let upgrade: Upgrade
    /// The process that this one replaces; nil once it has been told that this one serves.
    private var predecessor: Predecessor?
    private var readinessCheck: LoopTimer?
    private static let readinessCheckMilliseconds = 20
    /// How long a successor that is ready still waits for its other pools before it takes over.
    private static let otherPoolsMilliseconds = 2000
    private var signals: [SignalSource] = []
    private var drainDeadline: LoopTimer?
    private var pageRelease: LoopTimer?
    private var fileCheck: LoopTimer?
    /// How often to check whether a configuration file has changed.
    private static let fileCheckMilliseconds = 2000
    /// How long after the start the memory that only the start needed is first released.
    private static let firstReleaseMilliseconds = 1000
    /// Number of times that connections were asked to end: for a retirement, then for a drain.
    private var endRound = 0
    private var isDraining = false
    /// Whether another process has taken over.
    private var isRetired: Bool { control.tenure == .retired }
    /// Nil unless that process gives orders to this one.
    private var orders: SuccessorOrders?
    private var formerCheck: LoopTimer?
    private static let formerCheckMilliseconds = 100

    init(_ loop: EventLoop, _ configuration: Configuration, version: String, _ log: Logger) throws {
        let settings = configuration.current.settings
        self.loop = loop
        self.configuration = configuration
        self.log = log
        upgrade = Upgrade(log)
        loopCount = settings.threads > 0 ? settings.threads : SystemLimits.coreCount
        let mailbox = try Mailbox<ControlPlane>()
        control = try ControlPlane(loop, mailbox, configuration, version: version, log)
        delivery = mailbox.deliver(to: control, on: loop)
    }

    func start(_ budget: DescriptorBudget) throws {
        // First, because whoever finds the ports open may send a signal at once.
        takeSignals()
        try startWorkers(budget)
        warnOfSettings()
        var inherited = InheritedSockets()
        if let predecessor = inherited.predecessor { try beginTakeOver(from: predecessor) }
        fronts = try FrontListeners.bind(settings, control.listenerNames, &inherited, log)
        control.listeners = fronts.map(\.socket.address)
        admin = try AdminEndpoint(control, admissions, settings.admin, &inherited)
        sentinelFront = try SentinelFront(control, &inherited)
        predecessor = inherited.predecessor
        for address in inherited.closeOthers() {
            if isSuccessor {
                log.notice("no longer listening at this address", metadata: ["address": "\(address)"])
            } else {
                log.warning("an inherited socket matches no configured address", metadata: ["address": "\(address)"])
            }
        }
        startAcceptor()
        control.beginDrain = { [unowned self] in if !isDraining { drain() } }
        if !configuration.current.files.isEmpty {
            fileCheck = LoopTimer(loop, milliseconds: Self.fileCheckMilliseconds, repeating: true) { [unowned self] in
                // A successor says when to reload, so that this process takes nothing that the successor refuses.
                guard orders == nil, !control.tenure.isShared else { return }
                if settings.reloadsOnChange ? configuration.hasChangedFiles() : configuration.isRefusalUndone() {
                    control.reloads.request()
                }
            }
        }
        control.beginUpgrade = { [unowned self] done in beginUpgrade(done) }
        control.start(workers: workers.map(\.mailbox))
        if predecessor != nil { awaitReadiness() }
    }

    private func takeSignals() {
        signals = [
            SignalSource(loop, signal: SIGTERM) { [unowned self] in isDraining ? end() : drain() },
            SignalSource(loop, signal: SIGINT) { [unowned self] in end() },
            SignalSource(loop, signal: SIGUSR2) { [unowned self] in beginUpgrade { _ in } },
            SignalSource(loop, signal: SIGHUP) { [unowned self] in
                // Log rotation renames the file and then sends this signal.
                configuration.logWriter.reopen()
                control.reloads.demand()
            },
        ]
    }

    private func startWorkers(_ budget: DescriptorBudget) throws {
        for index in 0..<loopCount {
            let load = LoopLoad()
            let door = ControlDoor(mailbox: control.mailbox)
            loads.append(load)
            workers.append(
                try LoopThread(name: "worker-\(index)") { [settings, log, plan = control.plan, loopCount] loop, own in
                    Worker(loop, index: index, of: loopCount, settings, plan, mailbox: own, control: door, load: load, budget: budget, log: log)
                } failed: { [log, writer = configuration.logWriter] error in
                    log.critical("a worker loop did not start", metadata: ["loop": "\(index)", "error": "\(error)"])
                    writer.flush(milliseconds: 1000)
                    exit(1)
                })
        }
    }

    /// Logs what is risky or ineffective about the settings.
    private func warnOfSettings() {
        for (reason, isDefault) in configuration.current.confinements { log.log(level: isDefault ? .notice : .warning, "\(reason)") }
        if let openness = settings.http.openness { log.warning("\(openness)") }
        configuration.logNewWarnings(to: log)
    }

    /// Starts to accept connections, on the first worker loop.
    private func startAcceptor() {
        let mailboxes = workers.map(\.mailbox)
        let admission = Acceptor.Admission(settings)
        for mailbox in mailboxes { mailbox.post { $0.peers.mailboxes = mailboxes } }
        mailboxes.first?.post { [mailboxes, loads, admissions, fronts, tls = control.tls] worker in
            worker.acceptor = Acceptor(on: worker.context, fronts, loads: loads, counts: admissions, tls: tls, admission: admission) {
                [unowned worker] loop, accepted, front, service in
                // A client that stays on this loop needs no message.
                if loop == 0 { return worker.serve(accepted, front, service: service) }
                mailboxes[loop].post { $0.serve(accepted, front, service: service) }
            }
        }
    }

    /// Takes over from the predecessor as soon as the pools can be used.
    private func awaitReadiness() {
        let patienceEnd = loop.nowMilliseconds + Self.otherPoolsMilliseconds
        readinessCheck = LoopTimer(loop, milliseconds: Self.readinessCheckMilliseconds, repeating: true) { [unowned self] in
            let isReady = Readiness.problem(control) == nil && loop.nowMilliseconds > patienceEnd
            if isReady || Readiness.areAllPoolsUsable(control) { takeOver() }
        }
    }

    /// The paths of all Unix sockets that are listened on.
    var socketFiles: [String] {
        (settings.listen.effectiveAddresses + settings.http.effectiveAddresses).compactMap(\.endpoint.unixPath)
    }

    func run() {
        awaitPageRelease(ageMilliseconds: 0)
        withExtendedLifetime(delivery) { loop.run() }
        for worker in workers {
            worker.mailbox.post { $0.stop() }
            worker.join()
        }
    }

    /// Releases the pages of code each time that the age of the process has doubled. The start has no clear end: the first master, client and
    /// checkup come later, and Swift builds the description of a type when it is first used, with code that is needed only for that.
    private func awaitPageRelease(ageMilliseconds: Int) {
        let delay: Int = max(Self.firstReleaseMilliseconds, ageMilliseconds)
        pageRelease = LoopTimer(loop, milliseconds: delay) { [unowned self] in
            StartupPages.release()
            if !settings.http.effectiveAddresses.isEmpty { workers.first?.mailbox.post { $0.http.warmUpPages() } }
            awaitPageRelease(ageMilliseconds: ageMilliseconds + delay)
        }
    }

    // MARK: Upgrades

    /// Whether this process was started to replace another one.
    var isSuccessor: Bool { predecessor != nil }

    /// - Throws: ``IOError`` if the clients of the two processes would write to different servers.
    private func beginTakeOver(from predecessor: Predecessor) throws(IOError) {
        control.tenure = .takingOver
        guard Destinations(text: predecessor.note).conflict(with: Destinations(configuration.written.settings)) else { return }
        let reason = "it would use other servers or routes than the connected clients: change those by a reload, and the rest by an upgrade"
        predecessor.decline(reason)
        throw IOError("upgrade", detail: reason)
    }

    /// Tells the predecessor that this process serves, so that it accepts no more connections.
    private func takeOver() {
        readinessCheck = nil
        let pidFile = settings.identity.pidFile
        if !pidFile.isEmpty {
            do { try ProcessIdentity.writeID(to: pidFile) } catch { log.error("\(error)") }
        }
        log.notice("taking over", metadata: ["from": "\(predecessor?.processID ?? 0)"])
        control.tenure = .inCharge
        // The predecessor has served until now, so the wait for a pool that is not usable yet must not count towards the hold.
        for worker in control.workerMailboxes {
            worker.post { $0.expectMastersAnew() }
        }
        if let predecessor = predecessor.take() { control.former.replace(predecessor) }
    }

    private var upgradeObstacle: String? {
        if isDraining || isRetired { return "this process is ending" }
        if getpid() == 1 { return "Mastergate is process 1, so its container would end with it: start a new container instead" }
        // The other process would not know about the pause, or about the hold for the failover.
        if let paused = control.topologies.first(where: \.isPaused) { return "\(paused.masterName) is paused: resume first" }
        return control.plannedFailovers.isEmpty ? control.tenure.obstacle : "a failover is in progress"
    }

    private func beginUpgrade(_ done: @escaping (Upgrade.Outcome) -> Void) {
        if let upgradeObstacle { return upgrade.fail(upgradeObstacle, done) }
        // The clients that stay here get the configuration that the successor will read. If it is refused, the successor compares the two.
        control.reloads.demand { [unowned self] _ in startSuccessor(done) }
    }

    private func startSuccessor(_ done: @escaping (Upgrade.Outcome) -> Void) {
        if let upgradeObstacle { return upgrade.fail(upgradeObstacle, done) }
        control.tenure = .handingOver
        let sockets = fronts.map(\.socket) + ((admin?.listeners ?? []) + (sentinelFront?.listeners ?? [])).map(\.socket)
        upgrade.begin(loop, sockets, Destinations(configuration.written.settings)) { [unowned self] outcome in
            switch outcome {
            case .serves(let processID, let channel):
                orders = SuccessorOrders(control, channel)
                retire(for: processID)
            case .failed: control.tenure = .inCharge
            }
            done(outcome)
        }
    }

    /// Accepts no more connections. The existing ones are served until they end, or until the upgrade's time limit.
    private func retire(for processID: Int32) {
        control.tenure = .retired
        // A removed pool may still be paused, which the successor would not know if that pool returned.
        control.pools.pauses.resumeAll()
        control.former.give(.resume)
        ServiceNotification.followed(by: processID)
        for front in fronts { front.socket.leaveFile() }
        admin?.retire()
        sentinelFront?.stopListening()
        let grace = settings.upgradeTimeoutMilliseconds
        if grace > 0 { drainDeadline = LoopTimer(loop, milliseconds: grace) { [unowned self] in drain() } }
        awaitEnd { worker, done in worker.retire(done) }
    }

    // MARK: The end

    private func drain() {
        isDraining = true
        upgrade.giveUp()
        control.former.give(.leave)
        if !isRetired { ServiceNotification.stopping() }
        log.notice("draining", metadata: ["grace_ms": "\(settings.drainTimeoutMilliseconds)"])
        control.isDraining = true
        drainDeadline = LoopTimer(loop, milliseconds: max(1, settings.drainTimeoutMilliseconds)) { [unowned self] in
            log.warning("the time for draining is over")
            end()
        }
        awaitEnd { worker, done in worker.drain(done) }
    }

    /// Makes all loops end their connections with `ending`, and ends the process when none is left.
    private func awaitEnd(_ ending: @escaping @Sendable (Worker, @escaping @Sendable () -> Void) -> Void) {
        var left = workers.count
        control.drained = { [unowned self] round in
            guard round == endRound else { return }
            left -= 1
            if left == 0 { endAfterFormerProcess() }
        }
        endRound += 1
        fronts = []
        let mailbox = control.mailbox
        let loops = workers.map(\.mailbox)
        // Connections that the first loop has passed to another one must arrive there before that loop counts its connections.
        loops.first?.post { [endRound] worker in
            worker.acceptor?.stop()
            for loop in loops { loop.post { ending($0) { mailbox.post { $0.drained?(endRound) } } } }
        }
    }

    /// Orders reach the former process only through this one, and the successor takes the end of this one for the end of both.
    private func endAfterFormerProcess() {
        guard control.former.isRunning else { return end() }
        formerCheck = LoopTimer(loop, milliseconds: Self.formerCheckMilliseconds) { [unowned self] in endAfterFormerProcess() }
    }

    private func end() {
        upgrade.giveUp()
        admin = nil
        sentinelFront = nil
        fronts = []
        workers.first?.mailbox.post { $0.acceptor = nil }
        control.stop()
        loop.stop()
    }
}

extension Logger.Level {
    init(_ level: Settings.Log.Level) { self = Self(rawValue: level.rawValue) ?? .info }
}
