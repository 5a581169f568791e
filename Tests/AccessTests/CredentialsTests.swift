import Access
import Testing

@Suite("Credentials") struct CredentialsTests {
    private func verify(_ credentials: Credentials, _ user: String?, _ password: String) -> Bool {
        let candidate = Array(password.utf8)
        guard let user else { return credentials.verify(user: Array("default".utf8).span, password: candidate.span) }
        return credentials.verify(user: Array(user.utf8).span, password: candidate.span)
    }

    @Test(
        "without a configured user, the default user or none is accepted",
        arguments: [
            (nil, "p", true), ("", "p", true), ("default", "p", true), ("other", "p", false), ("defaulT", "p", false), (nil, "q", false),
            (nil, "", false), ("default", "", false),
        ] as [(String?, String, Bool)])
    func withoutAUser(user: String?, password: String, expected: Bool) {
        #expect(verify(Credentials(password: Secret(utf8: "p")), user, password) == expected)
    }

    @Test(
        "with a configured user, exactly that name is required",
        arguments: [
            ("ann", "p", true), ("ann", "q", false), ("Ann", "p", false), ("", "p", false), ("default", "p", false), (nil, "p", false),
        ] as [(String?, String, Bool)])
    func withAUser(user: String?, password: String, expected: Bool) {
        #expect(verify(Credentials(user: "ann", password: Secret(utf8: "p")), user, password) == expected)
    }

    @Test(
        "each of several passwords is accepted",
        arguments: [
            ("ann", "p", true), ("ann", "next", true), ("ann", "next\n", true), ("ann", "next\n\n", false), ("ann", "\n", false),
            ("ann", "third", true), ("ann", "q", false), ("bob", "next", false), ("ann", "", false),
        ])
    func severalPasswordsDo(user: String, password: String, expected: Bool) {
        let credentials = Credentials(user: "ann", password: Secret(utf8: "p"), more: [Secret(utf8: "next"), Secret(utf8: "third")])
        #expect(verify(credentials, user, password) == expected)
    }

    @Test("the default user's name may be omitted") func theDefaultUsersNameMayBeOmitted() {
        let credentials = Credentials(user: "default", password: Secret(utf8: "p"))
        #expect(verify(credentials, nil, "p"))
        #expect(verify(credentials, "default", "p"))
        #expect(!verify(credentials, "", "p"))
    }
}
