import Forwarding
import Testing

@Suite("The check of a link that is given back") struct CleanLinkTests {
    @Test(
        "it finds what a client has left, and nothing else",
        arguments: [
            ("flags=N multi=-1", false, []), ("flags=N multi=0", false, []), ("flags=x multi=0", false, ["flags=x"]),
            ("flags=x multi=2", false, ["flags=x", "multi=2"]), ("flags=r multi=-1", true, []), ("flags=r multi=-1", false, ["flags=r"]),
        ] as [(String, Bool, [String])])
    func differences(line: String, isForReplica: Bool, expected: [String]) {
        let (link, information) = (CleanLink(user: [], state: SessionState(), isForReplica: isForReplica), Array(line.utf8))
        let found = link.differences(from: information.span)
        #expect(found == expected)
    }
}
