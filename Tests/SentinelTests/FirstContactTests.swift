import Testing

@testable import Sentinel

@Suite("Mistakes that show at the first contact")
struct FirstContactTests {
    @Test(
        "each names its cure",
        arguments: [
            ("read: Connection reset by peer", false, "may require TLS"), ("tlsv13 alert certificate required", true, "set redis.tls_cert"),
            ("tlsv1 alert unknown ca", true, "see redis.tls_cert"), ("certificate verify failed", true, "is not trusted"),
            ("connect: Connection refused", false, "redis.address_map"), ("no answer in time", false, "announce-ip"),
        ])
    func cure(error: String, speaksTLS: Bool, words: String) {
        let manner = TroubleCause.Manner(showsPassword: false, speaksTLS: speaksTLS).unproven(true, isAnnounced: true)
        #expect(TroubleCause.words(error, of: .redis, manner)?.contains(words) == true)
    }

    @Test("a server that has answered before is not suspected of them", arguments: ["read: Connection reset by peer", "no answer in time"])
    func provenServer(error: String) {
        let manner = TroubleCause.Manner(showsPassword: false, speaksTLS: false).unproven(false, isAnnounced: true)
        #expect(TroubleCause.words(error, of: .redis, manner) == nil)
    }
}
