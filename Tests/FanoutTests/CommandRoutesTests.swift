import RESP
import Testing

@testable import Fanout
@testable import Routing

@Suite("Routes of commands") struct CommandRoutesTests {
    private func forEachRoute(_ body: (String, CommandTraits, CommandRoute) -> Void) {
        let table = CommandTable.standard
        table.forEachRow { name, place in body(name, table[place], CommandRoutes.standard[place]) }
    }

    @Test("a command with keys goes to their owners") func commandsWithKeys() {
        forEachRoute { name, traits, route in
            guard traits.firstKey > 0 || traits.flags.contains(.movableKeys) else { return }
            switch route {
            case .firstArgument: #expect(traits.firstKey == 1 && traits.lastKey == 1, "\(name)")
            case .keys, .split: break
            default: Issue.record("\(name): \(route)")
            }
        }
    }

    @Test("only these commands are divided among the owners of their keys") func divided() {
        var found: [String: MergePolicy] = [:]
        forEachRoute { name, _, route in if case .split(let merge) = route { found[name] = merge } }
        #expect(found == ["del": .sum, "exists": .sum, "mget": .values, "mset": .succeeded, "touch": .sum, "unlink": .sum])
    }

    /// A new row in the table, or a new rule, shows here. Each must be decided.
    @Test("commands without keys have these routes") func commandsWithoutKeys() {
        var found: [String: [String]] = [:]
        forEachRoute { name, traits, route in
            guard traits.firstKey == 0, !traits.flags.contains(.movableKeys) else { return }
            found["\(route)".split(separator: "(").first.map(String.init) ?? "", default: []].append(name)
        }
        for (route, names) in Self.withoutKeys {
            #expect((found[route] ?? []).sorted() == names.split(whereSeparator: \.isWhitespace).map(String.init), "\(route)")
        }
        #expect(Set(found.keys) == Set(Self.withoutKeys.keys))
    }

    private static let withoutKeys: [String: String] = [
        "channelMaster": "publish pubsub|channels pubsub|numpat pubsub|numsub",
        // The key of DEBUG OBJECT.
        "keys": "debug",
        "everyMaster": """
        bgrewriteaof bgsave client|pause client|unpause dbsize flushall flushdb function|delete function|flush function|kill function|load
        function|restore keys lastsave
        memory|purge randomkey save script|flush script|kill
        wait waitaof
        """,
        "everyPresent":
            "info latency|histogram memory|stats pubsub|shardchannels pubsub|shardnumsub role script|exists script|load slowlog|get slowlog|len",
        "everyNode": """
        acl|delrole acl|deluser acl|load acl|save acl|setrole acl|setuser commandlog|get commandlog|len commandlog|reset config|resetstat
        config|rewrite config|set latency|history latency|latest latency|reset slowlog|reset
        """,
        "refused": """
        asking cluster cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|cancelslotmigrations cluster|count-failure-reports
        cluster|countkeysinslot cluster|delslots cluster|delslotsrange cluster|failover cluster|flushslot cluster|flushslots cluster|forget
        cluster|getkeysinslot cluster|getslotmigrations cluster|help cluster|info cluster|keyslot cluster|links cluster|meet cluster|migrateslots
        cluster|migration cluster|myid cluster|myshardid cluster|nodes cluster|replicas cluster|replicate cluster|reset cluster|saveconfig
        cluster|set-config-epoch cluster|setslot cluster|shards cluster|slaves cluster|slot-stats cluster|slots cluster|syncslots failover psync
        readonly readwrite replconf replicaof shutdown slaveof sync
        """,
        "oneMaster": """
        acl acl|cat acl|digest acl|dryrun acl|genpass acl|getrole acl|getuser acl|help acl|list acl|log acl|roles acl|users acl|whoami auth
        backup backup|abort backup|cleanup backup|help backup|list backup|seal backup|start backup|status bless bless|scan client client|caching
        client|getname client|getredir client|help client|id client|info client|kill client|list client|no-evict client|no-touch client|reply
        client|setinfo client|setname client|tracking client|trackinginfo client|unblock command commandlog commandlog|help command|count
        command|docs command|getkeys command|getkeysandflags command|help command|info command|list config config|get config|help config|info
        discard echo exec ft._list ft.aggregate ft.aliasadd ft.aliasdel ft.aliasupdate ft.alter ft.config ft.create ft.cursor ft.dictadd
        ft.dictdel ft.dictdump ft.drop ft.dropindex ft.explain ft.explaincli ft.hybrid ft.info ft.profile ft.search ft.spellcheck ft.syndump
        ft.synupdate ft.tagvals function function|dump function|help function|list function|stats hello hotkeys hotkeys|get hotkeys|help
        hotkeys|reset hotkeys|start hotkeys|stop latency latency|doctor latency|graph latency|help lolwut memory memory|doctor memory|help
        memory|malloc-stats module module|help module|list module|load module|loadex module|unload monitor multi object object|help pfselftest
        ping psubscribe pubsub pubsub|help punsubscribe quit reset scan script script|debug script|help script|show select slowlog slowlog|help
        subscribe swapdb time trimslots ts.mget ts.mrange ts.mrevrange ts.queryindex unsubscribe unwatch xgroup xgroup|help xinfo xinfo|help
        """,
    ]

    @Test("names are found in any spelling, and unknown ones go to one master") func names() {
        func route(_ name: String, _ second: String = "") -> CommandRoute {
            CommandRoutes.standard.route(of: Array(name.utf8).span, second: Array(second.utf8).span).route
        }
        #expect(route("gEt") == .firstArgument && route("CONFIG", "set") == .everyNode(.succeeded) && route("config", "GET") == .oneMaster)
        #expect(route("NO.SUCH") == .oneMaster && route("MSETNX") == .keys && route("Cluster", "SLOTS") == route("readonly"))
        #expect(
            route("memory", "usage") == .keys && route("OBJECT", "ENCODING") == .keys && route("DEBUG", "OBJECT") == .keys
                && route("dbsize") == .everyMaster(.sum))
    }
}
