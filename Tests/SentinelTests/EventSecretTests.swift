import Sentinel
import Testing

@Suite("Secrets in a sentinel's events") struct EventSecretTests {
    @Test(
        "only the values of harmless options are kept",
        arguments: [
            ("auth-pass sesame", "auth-pass ***"), ("AUTH-PASS open @ sesame a 1", "AUTH-PASS ***"), ("auth-pass \u{301}x", "auth-pass ***"),
            ("rename-command CONFIG sesame", "rename-command ***"), ("new-option 1234", "new-option ***"), ("quorum 2", "quorum 2"),
        ])
    func options(sent: String, kept: String) {
        let event = SentinelEvent(channel: "+set", payload: "master main 10.0.0.1 6379 \(sent)")
        #expect(event.details == "master main 10.0.0.1 6379 \(kept)")
        #expect(event.masterName == "main")
    }
}
