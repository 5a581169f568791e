import Observability

/// Finds the servers and sentinels whose certificates end soon.
struct CertificateRules {
    let pool: PoolEvidence
    let list: FindingList

    func apply() {
        for server in pool.servers {
            check(server.certificate, of: server.address, cure: "load the new one there with `CONFIG SET tls-cert-file FILE tls-key-file FILE`")
        }
        for sentinel in pool.sentinels { check(sentinel.certificate, of: sentinel.address, cure: "restart the sentinels, one at a time") }
    }

    private func check(_ certificate: CertificateTerm?, of member: String, cure: String) {
        guard let certificate, certificate.isEnding(now: pool.nowSeconds) else { return }
        // The log has a line whenever the text changes.
        let hours = (certificate.end - pool.nowSeconds + 3599) / 3600
        let left = hours > 48 ? CountText.text((hours + 23) / 24, "day") : CountText.text(hours, "hour")
        let fate = hours > 0 ? "ends within \(left), and then no new connection is possible" : "has ended, so no new connection is possible"
        list.add(
            .certificateEnds, hours > 0 ? .warning : .critical, at: member, "the certificate of \(member) \(fate)",
            cure: "renew it, and \(cure); Redis does not read a renewed file by itself")
    }
}
