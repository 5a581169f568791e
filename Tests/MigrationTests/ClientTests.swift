import Migration
import RESP
import Servers
import Testing

@Suite("What clients need at the target") struct ClientTests {
    private func user(_ flags: ReplyValue, _ passwords: ReplyValue) -> UserRules? {
        UserRules(["flags", flags, "passwords", passwords, "keys", "%R~a:* ~b", "channels", "&c"])
    }

    @Test("replicas, sentinels, silent connections and the run itself are no clients")
    func connections() {
        let lines = [
            "id=1 name= flags=N db=3 cmd=get user=billing", "id=2 name= flags=S db=0 cmd=replconf user=replica",
            "id=3 name=sentinel-1-cmd flags=N db=0 cmd=ping user=sentinel", "id=4 name= flags=N db=0 cmd=NULL user=default",
            "id=5 name=run flags=N db=5 cmd=client|list user=admin",
        ]
        let clients = ConnectedClients("\(lines.joined(separator: "\n"))\n", ownName: "run")
        #expect(clients.users == ["billing"])
        #expect(clients.databases == [3])
        #expect(clients.serviceUsers == ["replica", "sentinel"])
    }

    @Test("the target must take every password that the source takes")
    func logins() throws {
        let original = try #require(user(["on"], ["1", "2"]))
        #expect(original.login.mismatch(with: UserRules(.null)?.login)?.rawValue == "does not exist")
        #expect(original.login.mismatch(with: user(["off"], ["1", "2"])?.login)?.rawValue == "is switched off")
        #expect(original.login.mismatch(with: user(["on"], ["1"])?.login)?.rawValue == "has other passwords")
        #expect(original.login.mismatch(with: user(["on"], ["1", "2", "3"])?.login)?.rawValue == nil)
        #expect(original.login.mismatch(with: user(["on", "nopass"], [])?.login)?.rawValue == nil)
        #expect(user(["on", "nopass"], [])?.login.mismatch(with: original.login)?.rawValue == "has other passwords")
    }

    @Test("rights are tried on keys with the tag, and on channels without it")
    func trials() throws {
        let placement = KeyPlacement(hashTag: "t", isStandalone: false)
        let replies: [ReplyValue] = [["xgroup|setid", -3, ["write"]], ["publish", 3, ["pubsub"]], ["config|get", -3, ["admin"]], .null]
        let trials = try #require(user(["on"], [])).trials(of: replies.compactMap(DataCommand.init), in: [0], placement)
        #expect(trials.map(\.original) == [["xgroup", "setid", "a:any-name"], ["xgroup", "setid", "b"], ["publish", "c", "c"]])
        #expect(trials.map(\.moved) == [["xgroup", "setid", "{t}a:any-name"], ["xgroup", "setid", "{t}b"], ["publish", "c", "c"]])
    }

    @Test("a standalone route needs rights for the keys of each database, and for its scripts")
    func standaloneTrials() throws {
        let replies: [ReplyValue] = [["get", 2, ["readonly"]], ["dbsize", 1, ["readonly"]]]
        let placement = KeyPlacement(hashTag: "t", isStandalone: true)
        let moved = try #require(user(["on"], [])).trials(of: replies.compactMap(DataCommand.init), in: [0, 2], placement).map(\.moved)
        #expect(Set(moved).isSuperset(of: [["get", "{t}b"], ["get", "db2:{t}b"], ["eval_ro", "x", "0"]]))
    }

    @Test("a command with several keys needs one slot, unless Mastergate splits it")
    func slots() {
        let replies: [ReplyValue] = [
            ["rename", 3, ["write"], 1, 2], ["mget", -2, ["readonly"], 1, -1], ["get", 2, ["readonly"], 1, 1], ["eval", -3, ["movablekeys"], 0, 0],
        ]
        #expect(replies.compactMap(DataCommand.init).filter(\.needsOneSlot).map(\.name) == ["rename", "eval"])
    }

    @Test(
        "the target must publish all key events that the source does",
        arguments: [("xE", "AKE", true), ("AKE", "xE", false), ("xE", "xK", false), ("AEm", "AE", false), ("A", "", true)])
    func keyEvents(source: String, target: String, isCovered: Bool) {
        #expect(KeyEventClasses(source).areCovered(by: KeyEventClasses(target)) == isCovered)
    }
}
