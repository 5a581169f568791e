import Diagnosis
import Servers
import Testing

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
        let contact = ContactSettings(.redis, showsPassword: false, speaksTLS: speaksTLS).unproven(true, isAnnounced: true)
        #expect(ContactFault(kind, contact)?.description.contains(words) == true)
    }

    @Test("the first refusal names the settings that the later ones would ask for")
    func outlook() {
        var contact = ContactSettings(.sentinel, showsPassword: false, speaksTLS: false).unproven(true)
        contact.unset = [.authority, .certificate, .redisPassword, .sentinelPassword]
        let plain: String? = ContactFault(.closed, contact)?.description
        #expect(plain?.hasSuffix("set tls; not set either, and often needed: tls_ca, tls_cert, tls_key, sentinel.password, redis.password") == true)
        #expect(
            ContactFault(.passwordRequired, contact)?.description
                == "the sentinel wants a password: set sentinel.password; not set either, and often needed: redis.password")
    }

    @Test("a wrong authority is not called unset") func wrongAuthority() {
        var contact = ContactSettings(.sentinel, showsPassword: true, speaksTLS: true).unproven(true)
        contact.unset = [.name]
        #expect(
            ContactFault(.untrustedCertificate, contact)?.description
                == "the certificate of the sentinel is not trusted: see sentinel.tls_ca; for Redis and the sentinels together, see tls_ca")
    }

    @Test("a server that has answered before is not suspected of them", arguments: [ServerFailure.Kind.closed, .timedOut])
    func provenServer(kind: ServerFailure.Kind) {
        let contact = ContactSettings(.redis, showsPassword: false, speaksTLS: false).unproven(false, isAnnounced: true)
        #expect(ContactFault(kind, contact)?.description == nil)
    }
}
