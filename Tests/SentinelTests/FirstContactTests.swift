import Servers
import Testing

@testable import Sentinel

@Suite("Mistakes that show at the first contact")
struct FirstContactTests {
    @Test(
        "each names its cure",
        arguments: [
            (ServerFailure.Kind.closed, false, "may require TLS"), (.certificateRequired, true, "set redis.tls_cert"),
            (.certificateRejected, true, "see redis.tls_cert"), (.untrustedCertificate, true, "is not trusted"),
            (.misnamedCertificate, true, "tls_verify: ca"),
            (.refused, false, "redis.address_map"), (.timedOut, false, "announce-ip"),
        ])
    func cure(kind: ServerFailure.Kind, speaksTLS: Bool, words: String) {
        let manner = TroubleCause.Manner(showsPassword: false, speaksTLS: speaksTLS).unproven(true, isAnnounced: true)
        #expect(TroubleCause.words(ServerFailure(kind, ""), of: .redis, manner)?.contains(words) == true)
    }

    @Test("the first refusal names the settings that the later ones would ask for")
    func outlook() {
        var manner: TroubleCause.Manner = TroubleCause.Manner(showsPassword: false, speaksTLS: false).unproven(true)
        manner.unset = [.authority, .certificate, .redisPassword, .sentinelPassword]
        let plain: String? = TroubleCause.words(ServerFailure(.closed, ""), of: .sentinel, manner)
        #expect(plain?.hasSuffix("set tls; not set either, and often needed: tls_ca, tls_cert, tls_key, sentinel.password, redis.password") == true)
        #expect(
            TroubleCause.words(ServerFailure(.passwordRequired, ""), of: .sentinel, manner)
                == "the sentinel wants a password: set sentinel.password; not set either, and often needed: redis.password")
    }

    @Test("a wrong authority is not called unset") func wrongAuthority() {
        var manner = TroubleCause.Manner(showsPassword: true, speaksTLS: true).unproven(true)
        manner.unset = [.name]
        #expect(
            TroubleCause.words(ServerFailure(.untrustedCertificate, ""), of: .sentinel, manner)
                == "the certificate of the sentinel is not trusted: see sentinel.tls_ca; for Redis and the sentinels together, see tls_ca")
    }

    @Test("a server that has answered before is not suspected of them", arguments: [ServerFailure.Kind.closed, .timedOut])
    func provenServer(kind: ServerFailure.Kind) {
        let manner = TroubleCause.Manner(showsPassword: false, speaksTLS: false).unproven(false, isAnnounced: true)
        #expect(TroubleCause.words(ServerFailure(kind, ""), of: .redis, manner) == nil)
    }
}
