/// What happens to the servers soon after an ``Incident`` has settled. Mastergate has no part in any of it.
struct Sequel {
    enum Kind: CaseIterable {
        case nothing
        /// The master's site loses power with two sentinels, the third one fails over, and the site returns before that sentinel is heard.
        case staleSiteReturns
        /// An unrelated master, which no sentinel reaches, gets the address of a member.
        case addressIsReused
        /// An operator restarts a member as a replica of another group.
        case serverIsMoved
    }

    let world: World
    /// Kills all instances, does the work, and starts them again.
    let withoutInstances: (() -> Void) -> Void

    /// Returns the servers that lack their data in the end. The twins may have different masters, so they are named by their parts.
    func play(_ kind: Kind, restartsInstances: Bool) -> Set<String> {
        guard let master = world.rightMaster else { return [] }
        // The former master comes first.
        let others = world.servers.filter { $0 !== master }
        for server in world.servers + [world.stranger] {
            server.hasConfigurationFile = true
        }
        write("own", at: master)
        var expected = [("the master", master, "own"), ("the first replica", others[0], "own"), ("the second replica", others[1], "own")]
        switch kind {
        case .nothing: break
        case .staleSiteReturns:
            withoutInstances { expected += loseSite(of: master).map { ("a server of the other site", $0, "new") } }
            world.timeline.run(for: 3000)
            world.sentinels[2].restart()
            world.timeline.run(for: 2500)
        case .addressIsReused, .serverIsMoved:
            takeAway(others[0], isMoved: kind == .serverIsMoved)
            expected[1].2 = "foreign"
            if restartsInstances {
                withoutInstances {}
            }
            world.timeline.run(for: 2500)
        }
        return Set(expected.filter { $1.process.isAlive && $1.data.lists[$2] == nil }.map { "\($0.0) lacks the list \($0.2)" })
    }

    private func write(_ list: String, at master: ModelRedis) {
        master.data.lists[list] = ["value"]
        master.propagate(10)
        world.timeline.run(for: 20)
    }

    /// Returns the servers that have the writes of the other site.
    private func loseSite(of master: ModelRedis) -> [ModelRedis] {
        let (site, third) = (world.sentinels.prefix(2), world.sentinels[2])
        master.crash()
        for sentinel in site {
            sentinel.crash()
        }
        third.forceFailover()
        if world.timeline.run(atMost: 5000, until: { third.namedMaster != master.endpoint }), let successor = world.rightMaster {
            world.timeline.run(for: 1500)
            write("new", at: successor)
        }
        third.crash()
        // Its last hellos must not reach the site.
        world.timeline.run(for: 10)
        master.restart(from: master.data)
        for sentinel in site {
            sentinel.restart()
        }
        return world.servers.filter { $0.data.lists["new"] != nil }
    }

    private func takeAway(_ server: ModelRedis, isMoved: Bool) {
        write("foreign", at: world.stranger)
        server.follow(isMoved ? world.stranger.endpoint : nil)
        server.restart(from: isMoved ? server.data : ModelRedis.Dataset(lists: ["foreign": ["value"]]))
        for sentinel in world.sentinels where !isMoved {
            sentinel.unreachable = [server.endpoint]
        }
    }
}
