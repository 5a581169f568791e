import Observability

/// Finds the servers and sentinels whose certificates expire soon.
struct CertificateRules {
    let pool: PoolEvidence
    let list: FindingList

    /// Redis does not read a renewed file by itself.
    static func renewal(atSentinel: Bool) -> Fix {
        let load: Fix.Step = .run(
            "CONFIG SET tls-cert-file FILE tls-key-file FILE", after: "A restart can lose data, so load the new files at the server with")
        return ["Renew the certificate.", atSentinel ? "Restart the sentinels, one at a time." : load]
    }

    func apply() {
        for server in pool.servers { check(server.certificate, of: server.address, isSentinel: false) }
        for sentinel in pool.sentinels { check(sentinel.certificate, of: sentinel.address, isSentinel: true) }
    }

    private func check(_ certificate: CertificateTerm?, of member: String, isSentinel: Bool) {
        guard let certificate, certificate.isEnding(now: pool.nowSeconds) else { return }
        // The log has a line whenever the text changes.
        let hours = (certificate.end - pool.nowSeconds + 3599) / 3600
        let left = hours > 48 ? CountText.text((hours + 23) / 24, "day") : CountText.text(hours, "hour")
        let fate = hours > 0 ? "expires within \(left), and then no new connection is possible" : "has expired, so no new connection is possible"
        list.add(
            .certificateEnds, hours > 0 ? .warning : .critical, at: member, "the certificate of \(member) \(fate)",
            lacking: [.contactWith(member)], fix: Self.renewal(atSentinel: isSentinel))
    }
}
