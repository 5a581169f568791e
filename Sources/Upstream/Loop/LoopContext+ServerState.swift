import Forwarding

/// Changes that clients made to the server, which all loops must know.
extension LoopContext {
    /// Notes on all loops that CLIENT PAUSE blocks writes for this long.
    public func serverPaused(_ pool: UpstreamPool, milliseconds: Int) {
        serverPaused(pool: pool.index, milliseconds: milliseconds)
        tellOthers { [index = pool.index] in $0.serverPaused(pool: index, milliseconds: milliseconds) }
    }

    private func serverPaused(pool: Int, milliseconds: Int) {
        guard pools.indices.contains(pool) else { return }
        pools[pool].pausedUntilMilliseconds = milliseconds > 0 ? loop.nowMilliseconds &+ min(milliseconds, 1 << 40) : 0
    }

    /// Notes on all loops that a client changed the server's configuration or its users.
    public func serverReconfigured(_ pool: UpstreamPool) {
        serverReconfigured(pool: pool.index)
        tellOthers { [index = pool.index] in $0.serverReconfigured(pool: index) }
    }

    private func serverReconfigured(pool: Int) {
        if pools.indices.contains(pool) { pools[pool].serverReconfigured() }
        commands.askAgain()
    }

    /// Logs why a client is disconnected that would otherwise wait for messages in vain.
    public func restorationWasRefused(by server: UpstreamPool) {
        notice(
            "a client is closed: Redis refuses to restore its subscriptions or options; check its user's ACL",
            ["master": "\(server.topology.masterName)"])
    }

    /// Notes on all loops that a link from this address is set up with `count` commands; nil if it will serve no clients.
    func linkSettles(from address: [UInt8], count: Int?) {
        settles(from: address, count: count)
        tellOthers { $0.settles(from: address, count: count) }
    }

    private func settles(from address: [UInt8], count: Int?) {
        guard let count else { return ownTraffic.hideProbe(from: address, now: loop.nowMilliseconds) }
        ownTraffic.hideSetup(from: address, count: count, now: loop.nowMilliseconds)
    }
}
