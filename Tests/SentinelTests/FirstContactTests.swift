import Testing

@testable import Sentinel

@Suite("Mistakes that show at the first contact")
struct FirstContactTests {
    @Test(
        "each names its cure",
        arguments: [
            (ServerFailure.Kind.closed, false, "may require TLS"), (.certificateRequired, true, "set redis.tls_cert"),
            (.certificateRejected, true, "see redis.tls_cert"), (.untrustedCertificate, true, "is not trusted"),
            (.refused, false, "redis.address_map"), (.timedOut, false, "announce-ip"),
        ])
    func cure(kind: ServerFailure.Kind, speaksTLS: Bool, words: String) {
        let manner = TroubleCause.Manner(showsPassword: false, speaksTLS: speaksTLS).unproven(true, isAnnounced: true)
        #expect(TroubleCause.words(ServerFailure(kind, ""), of: .redis, manner)?.contains(words) == true)
    }

    @Test("a server that has answered before is not suspected of them", arguments: [ServerFailure.Kind.closed, .timedOut])
    func provenServer(kind: ServerFailure.Kind) {
        let manner = TroubleCause.Manner(showsPassword: false, speaksTLS: false).unproven(false, isAnnounced: true)
        #expect(TroubleCause.words(ServerFailure(kind, ""), of: .redis, manner) == nil)
    }
}
