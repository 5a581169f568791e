import Observability
import Servers

/// Explains why a sentinel or a Redis server is unusable, and names the setting: in one line for the log and for clients, and as a ``Fix``.
///
/// Most such failures are mistakes in the configuration, and each server words them in its own way.
package struct ContactFault: Sendable, CustomStringConvertible {
    private struct Explanation {
        let problem: String
        /// The short form of the fix.
        let hint: String?
        let steps: [Fix.Step]
    }

    package static let announcedAddressHint: String =
        "if it runs, but cannot be reached from here at the address that it announces, set redis.address_map, "
        + "or its announce-ip (replica-announce-ip, sentinel announce-ip, cluster-announce-ip)"
    static let announcedAddressStep: Fix.Step =
        "If it runs, but its announced address cannot be reached from here, set redis.address_map, or correct its announce-ip."

    var kind: ServerFailure.Kind { failure.kind }
    private let failure: ServerFailure
    private let contact: ContactSettings

    /// Returns nil if `failure` has many likely causes.
    package init?(_ failure: ServerFailure, _ contact: ContactSettings) {
        self.failure = failure
        self.contact = contact
        guard explanation(of: "") != nil else { return nil }
    }

    package init?(_ kind: ServerFailure.Kind, _ contact: ContactSettings) { self.init(ServerFailure(kind, "\(kind)"), contact) }

    /// Returns the message for a master that the sentinels do not monitor.
    package static func unknownMaster(_ name: String, known: [String], setting: String = "sentinel.master_names") -> String {
        "the sentinels know no master \(name); they know: \(known.isEmpty ? "none" : CountText.list(known, countMax: 10)); see \(setting)"
    }

    /// Whether the peer runs, and refuses. Otherwise nobody was reached.
    package var isRefusal: Bool { !failure.isAboutReach && kind != .loading && kind != .needlessPassword }
    /// Whether a setting has the address, and nobody has ever answered there.
    var mayBeWrongAddress: Bool { failure.isAboutReach && contact.isUnproven && !contact.isAnnounced }
    /// Whether the same settings cannot suit this peer and others that accept them.
    private var isMismatch: Bool { failure.isAboutPassword || [.closed, .unreadable, .plainText, .certificateRejected].contains(kind) }

    var findingKind: FindingKind { failure.isAboutPassword ? .passwordRefused : kind == .forbidden ? .rightsMissing : .cannotConnect }

    package var description: String {
        guard let explanation = explanation(of: contact.peer == .sentinel ? "the sentinel" : "Redis") else { return failure.description }
        let outlook: String = step?.outlook(towards: contact.peer, unset: contact.unset) ?? ""
        return explanation.problem + (explanation.hint.map { ": \($0)" } ?? "") + outlook
    }

    /// - Parameter peers: the subject of the sentence, in the singular.
    func problem(of peers: String) -> String { explanation(of: peers)?.problem ?? failure.description }

    /// - Parameter doOthersAccept: whether other peers work with the same settings, which must then stay as they are.
    func fix(doOthersAccept: Bool) -> Fix {
        guard !doOthersAccept || !isMismatch else {
            let (settings, others): (String, String) = (failure.isAboutPassword ? "user and password" : "TLS settings", noun)
            return ["Give it the \(settings) of the other \(others)s, which accept Mastergate."]
        }
        return Fix((explanation(of: "")?.steps ?? []) + (step == .tls ? ContactStep.tls.laterSteps(contact) : []))
    }

    private var noun: String { contact.peer == .sentinel ? "sentinel" : "server" }
    private var step: ContactStep? {
        contact.isUnproven && !failure.followsPong ? ContactStep(stoppedBy: kind, of: contact.peer, speaksTLS: contact.speaksTLS) : nil
    }

    private func explanation(of who: String) -> Explanation? {
        explainReach(of: who) ?? explainTLS(of: who) ?? explainLogin(at: who) ?? explainReply(of: who)
    }

    private func explainReach(of who: String) -> Explanation? {
        let addresses: String = contact.addresses
        let plainPort: Fix.Step = "If the \(noun) does not speak TLS at this port, set `\(contact.group).tls: false`."
        func explanation(_ problem: String, _ hint: String, _ step: Fix.Step) -> Explanation {
            guard contact.isAnnounced else { return Explanation(problem: problem, hint: hint, steps: [step]) }
            return Explanation(problem: problem, hint: Self.announcedAddressHint, steps: [Self.announcedAddressStep])
        }
        switch kind {
        case .unresolved:
            return explanation("the name is not known here", "see \(addresses)", "Correct the host name in \(addresses), or add it to DNS.")
        case .refused:
            let hint: String = contact.isAddressTrusted ? "does Redis run?" : "see \(addresses)"
            return explanation("nobody listens there", hint, "Check the host and the port in \(addresses).")
        case .timedOut where contact.speaksTLS:
            let rest: Explanation = explanation("", "", "Otherwise check the host and the port in \(addresses), and the firewall.")
            let hint: String =
                "if it does not speak TLS at this port, see \(contact.group).tls" + (contact.isAnnounced ? "; \(Self.announcedAddressHint)" : "")
            return Explanation(problem: "\(who) does not answer", hint: hint, steps: [plainPort] + rest.steps)
        case .timedOut where contact.isUnproven:
            return explanation("\(who) does not answer", "see \(addresses)", "Check the host and the port in \(addresses), and the firewall.")
        case .closed where failure.followsPong:
            return Explanation(
                problem: "\(who) answers PING, but closes the connection at ROLE or INFO, as twemproxy does",
                hint: "name the Redis servers behind it in \(addresses)",
                steps: ["Name the Redis servers themselves in \(addresses). Mastergate must ask them for their roles."])
        case .ownPort:
            let hint: String =
                contact.isAddressTrusted
                ? "correct the address that is announced for Redis, or set redis.address_map" : "see \(addresses) and listen.address"
            let otherwise: Fix.Step =
                contact.isAddressTrusted
                ? "If Redis runs elsewhere, correct the address that the sentinels have for it, or set redis.address_map."
                : "If the \(noun) runs elsewhere, correct \(addresses)."
            let steps: [Fix.Step] = ["Give Mastergate another port in listen.address, or in whichever of its settings has this one.", otherwise]
            return Explanation(problem: "this is Mastergate's own port", hint: hint, steps: steps)
        default: return nil
        }
    }

    private func explainTLS(of who: String) -> Explanation? {
        let group: String = contact.group
        let certificate: String = "\(group).tls_cert and \(group).tls_key"
        let turnOn: Fix.Step = "Set `\(group).tls: true`."
        let showCertificate: Fix.Step = "Set \(certificate) to a certificate and key that the \(noun)'s tls-ca-cert-file has signed."
        let itsCertificate: String = who == "it" ? "its certificate" : "the certificate of \(who)"
        let turnOff: String = "`\(group).tls: false`"
        switch kind {
        case .closed where contact.isUnproven && contact.speaksTLS:
            return Explanation(
                problem:
                    "\(who) closes the connection without an answer, and may require a client certificate (\(certificate)), or no TLS (\(group).tls)",
                hint: nil, steps: [showCertificate, "If the \(noun) does not speak TLS at this port, set \(turnOff) instead."])
        case .closed where contact.isUnproven:
            return Explanation(
                problem: "\(who) closes the connection without an answer, and may require TLS", hint: "see \(group).tls", steps: [turnOn])
        case .unreadable where !contact.speaksTLS: return Explanation(problem: "\(who) may require TLS", hint: "see \(group).tls", steps: [turnOn])
        case .plainText:
            let step: Fix.Step = "Set \(turnOff), or name the \(noun)'s tls-port."
            return Explanation(problem: "\(who) does not speak TLS at this port", hint: "see \(group).tls", steps: [step])
        case .untrustedCertificate:
            let step: Fix.Step = "Set \(group).tls_ca to the PEM file of the authority that has signed the certificate."
            return Explanation(problem: "\(itsCertificate) is not trusted", hint: "see \(group).tls_ca", steps: [step])
        case .misnamedCertificate:
            return Explanation(
                problem: "\(itsCertificate) is not trusted for this name or address",
                hint: "set \(group).tls_server_name to a name that it has, or tls_verify: ca to check only who signed it",
                steps: [
                    "Set \(group).tls_server_name to a name that the certificate has.",
                    "If the certificates share no name, set `\(group).tls_verify: ca` instead, which checks only who has signed them.",
                ])
        case .expiredCertificate:
            let isSentinel: Bool = contact.peer == .sentinel
            return Explanation(
                problem: "\(itsCertificate), or of its authority, has expired",
                hint: "renew it, and " + (isSentinel ? "restart the sentinel" : "load it with CONFIG SET tls-cert-file; a restart can lose data"),
                steps: CertificateRules.renewal(atSentinel: isSentinel).steps)
        case .certificateRequired:
            return Explanation(problem: "\(who) wants a client certificate", hint: "set \(certificate)", steps: [showCertificate])
        case .certificateRejected:
            return Explanation(
                problem: "\(who) ends the handshake, most likely for a client certificate that is missing or that it does not accept",
                hint: "see \(certificate)", steps: [showCertificate])
        default: return nil
        }
    }

    private func explainLogin(at who: String) -> Explanation? {
        let login: LoginSettings = contact.login
        switch kind {
        case .passwordRequired where !contact.showsPassword:
            let watch: String = "\(contact.group).watch_password"
            let ownPasswords: [Fix.Step] = contact.peer == .redis ? ["If clients are to bring their own passwords, set \(watch) instead."] : []
            return Explanation(
                problem: "\(who) wants a password",
                hint: "set \(login.password)" + (contact.peer == .redis ? ", or \(watch) if clients are to bring their own" : ""),
                steps: ["Set \(login.password) to the \(noun)'s password. For an ACL user, set \(login.user) too."] + ownPasswords)
        case .wrongPassword, .passwordRequired:
            return Explanation(
                problem: "\(who) refuses the password", hint: "see \(login)", steps: Self.correction(of: login, hasUser: contact.user != nil))
        case .needlessPassword:
            return Explanation(problem: "\(who) has no password, so \(login.password) is not needed", hint: nil, steps: ["Remove \(login.password)."])
        case .forbidden:
            let grant: [Fix.Step] = [
                .runThere("ACL SETUSER \(PromptWord.text(contact.user ?? "default")) \(ACLText.sentinelRules.joined(separator: " "))"), .keepUser,
            ]
            return Explanation(
                problem: "\(who) does not let \(login.user) do what is needed (\(failure))", hint: "`mastergate doctor --acl` prints the rights",
                steps: contact.peer == .sentinel ? grant : Fix.grantRights.steps)
        default: return nil
        }
    }

    /// Redis does not tell whether the user or the password is wrong.
    static func correction(of login: LoginSettings, hasUser: Bool) -> [Fix.Step] {
        hasUser ? ["Correct \(login)."] : ["Correct \(login.password). If it is the password of an ACL user, set \(login.user) too."]
    }

    private func explainReply(of who: String) -> Explanation? {
        switch kind {
        case .protectedMode:
            let password: Fix.Step =
                contact.peer == .sentinel
                ? "Give all sentinels the same requirepass in their files, and restart them one at a time."
                : .run(
                    "CONFIG SET requirepass PASSWORD", after: "Give the server a password, which all its clients then need. On its own machine, run")
            let replication: [Fix.Step] = [.keepSetting, "Give its replicas the same password as masterauth, and its sentinels as auth-pass."]
            return Explanation(
                problem: "\(who) is in protected mode, which accepts only local clients",
                hint: "give it a password, and set \(contact.login.password)",
                steps: [password, "Set \(contact.login.password) to that password."] + (contact.peer == .sentinel ? [] : replication))
        case .tooManyClients:
            let step: Fix.Step = "Raise the \(noun)'s maxclients, or close connections that its other clients do not need."
            return Explanation(problem: "\(who) has no room for another connection", hint: "raise its maxclients", steps: [step])
        case .loading: return Explanation(problem: "Redis is loading its data", hint: nil, steps: ServiceRules.loadingFix.steps)
        case .unknownCommand where contact.peer == .sentinel:
            return Explanation(
                problem: "this is a Redis server, not a sentinel",
                hint: "\(contact.addresses) must name sentinels, which usually listen on port 26379",
                steps: [
                    "Name the sentinels in \(contact.addresses). They usually listen on port 26379.",
                    "Without sentinels, name the server in upstream.",
                ])
        case .clusterDisabled:
            return Explanation(
                problem: "this server is not a node of a Redis Cluster", hint: "name it in the setting upstream, not in cluster",
                steps: ["Move the address from the setting cluster to upstream."])
        default: return nil
        }
    }
}
