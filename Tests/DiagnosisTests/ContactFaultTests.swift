import Diagnosis
import Servers
import Testing

@Suite("Explanations of errors") struct ContactFaultTests {
    typealias Manner = (showsPassword: Bool, speaksTLS: Bool)

    private static let plain: Manner = (false, false)
    private static let locked: Manner = (true, false)
    private static let encrypted: Manner = (false, true)

    private func words(_ failure: ServerFailure, of peer: ContactSettings.Peer, _ manner: Manner) -> String? {
        ContactFault(failure, ContactSettings(peer, showsPassword: manner.showsPassword, speaksTLS: manner.speaksTLS))?.description
    }

    @Test(
        "each explanation names the setting to check",
        arguments: [
            ("NOAUTH Authentication required.", plain, "wants a password: set GROUP.password"),
            ("ERR Protocol error: unauthenticated multibulk length", plain, "wants a password: set GROUP.password"),
            ("NOAUTH Authentication required.", locked, "refuses the password: see GROUP.user and GROUP.password"),
            ("WRONGPASS invalid username-password pair or user is disabled.", locked, "refuses the password: see GROUP.user and GROUP.password"),
            ("ERR invalid password", locked, "refuses the password: see GROUP.user and GROUP.password"),
            ("ERR Client sent AUTH, but no password is set", locked, "has no password, so GROUP.password is not needed"),
            ("ERR AUTH <password> called without any password configured for the default user. Are you sure?", locked, "has no password"),
            (
                "NOPERM User x has no permissions to run the 'role' command", plain,
                "does not let GROUP.user do what is needed (NOPERM User x has no permissions to run the 'role' command)"
            ),
            ("DENIED Redis is running in protected mode because …", plain, "is in protected mode"),
        ])
    func named(text: String, manner: Manner, expected: String) throws {
        try check(ServerFailure(reply: text), manner, expected)
    }

    @Test(
        "a failed connection is explained by its kind, whatever its words",
        arguments: [
            (ServerFailure.Kind.untrustedCertificate, encrypted, "is not trusted: see GROUP.tls_ca"),
            (.expiredCertificate, encrypted, "has expired: renew it"),
            (.plainText, encrypted, "does not speak TLS at this port: see GROUP.tls"), (.timedOut, encrypted, "see GROUP.tls"),
            (.refused, plain, "nobody listens there: see ADDRESSES"), (.unresolved, plain, "the name is not known here: see ADDRESSES"),
        ])
    func connection(kind: ServerFailure.Kind, manner: Manner, expected: String) throws {
        try check(ServerFailure(kind, "certificate refused"), manner, expected)
    }

    private func check(_ failure: ServerFailure, _ manner: Manner, _ expected: String) throws {
        for (peer, group, addresses) in [
            (ContactSettings.Peer.sentinel, "sentinel", "sentinel.addresses"), (.redis, "redis", "the setting upstream"),
        ] {
            let words = try #require(self.words(failure, of: peer, manner))
            #expect(words.contains(expected.replacing("GROUP", with: group).replacing("ADDRESSES", with: addresses)), "\(words)")
        }
    }

    @Test("the watch's own credentials are named if there are any, and no setting is named for a server found by sentinels")
    func watch() {
        var contact = ContactSettings(.redis, showsPassword: true, speaksTLS: false)
        contact.login = LoginSettings(prefix: "sentinel.redis_")
        contact.isAddressTrusted = true
        #expect(
            ContactFault(.wrongPassword, contact)?.description == "Redis refuses the password: see sentinel.redis_user and sentinel.redis_password")
        #expect(ContactFault(.refused, contact)?.description == "nobody listens there: does Redis run?")
    }

    @Test(
        "an error with many possible causes has no explanation",
        arguments: [ServerFailure(.closed, ""), .silence, ServerFailure(reply: "ERR anything"), ServerFailure(reply: "")])
    func unknown(failure: ServerFailure) {
        #expect(words(failure, of: .redis, Self.plain) == nil)
    }

    @Test("a Redis server configured as a sentinel is recognised; missing commands mean nothing elsewhere")
    func notASentinel() {
        #expect(
            words(ServerFailure(reply: "ERR unknown command 'SENTINEL'"), of: .sentinel, Self.plain)?.contains("not a sentinel") == true)
        #expect(words(ServerFailure(reply: "ERR unknown command 'ROLE'"), of: .redis, Self.plain) == nil)
    }

    @Test("the error for an unknown master lists the known ones, up to a limit")
    func masters() {
        #expect(
            ContactFault.unknownMaster("mymastr", known: ["mymaster"])
                == "the sentinels know no master mymastr; they know: mymaster; see sentinel.master_names")
        #expect(ContactFault.unknownMaster("m", known: []).contains("they know: none"))
        #expect(ContactFault.unknownMaster("m", known: (0..<13).map { "m\($0)" }).contains("m9 and 3 more;"))
    }
}
