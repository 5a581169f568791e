import Access
import Bytes
import Diagnosis
import Watch

/// Asks one sentinel, on a connection of its own, for its certificate and whether `sentinel.user` may ask for a failover.
final class SentinelCheckup {
    /// No master can have this name, so the request fails after the check of its right.
    private static let noMaster = "no such master"

    private var trial: LoginTrial?
    private var formerCertificate: CertificateTerm?
    private var triedLogin: ChangingLogin.Login?
    private(set) var isFailoverForbidden = false

    var isWaiting: Bool { trial?.isOver == false }
    var certificate: CertificateTerm? { trial?.certificate ?? formerCertificate }

    func ask(at address: Endpoint, serverName: String, _ context: ServerContext, depth: Checkup.Depth) {
        let login = context.sentinelLogin.shown
        let isNew = exchange(&triedLogin, with: login) != login
        let triesFailover = login.user != nil && (isNew || depth == .everything)
        guard triesFailover || context.tls.sentinel != nil && (isNew || depth != .vitals) else { return }
        formerCertificate = certificate
        stop()
        let commands = triesFailover ? [["SENTINEL", "FAILOVER", Self.noMaster]] : [["PING"]]
        let options = context.sentinelConnectOptions(serverName: serverName)
        trial = LoginTrial(context, address, login, options: options, commands: commands) { [unowned self] outcome in
            guard triesFailover, case .accepted(let replies) = outcome else { return }
            isFailoverForbidden = replies[0].errorCode == .noPermission
        }
    }

    func stop() { trial?.close() }
}
