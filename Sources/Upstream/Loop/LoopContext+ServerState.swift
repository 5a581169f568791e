import Forwarding

/// Changes that clients made to the server, which all loops must know.
extension LoopContext {
    /// Notes on all loops that CLIENT PAUSE blocks writes for this long.
    public func serverPaused(_ pool: UpstreamPool, milliseconds: Int) {
        tellAll { [index = pool.index] context in
            guard context.pools.indices.contains(index) else { return }
            context.pools[index].pausedUntilMilliseconds = milliseconds > 0 ? context.loop.nowMilliseconds &+ min(milliseconds, 1 << 40) : 0
        }
    }

    /// Notes on all loops that a client changed the server's configuration or its users.
    public func serverReconfigured(_ pool: UpstreamPool) {
        tellAll { [index = pool.index] context in
            if context.pools.indices.contains(index) { context.pools[index].serverReconfigured() }
            context.commands.askAgain()
        }
    }

    /// Logs why a client is disconnected that would otherwise wait for messages in vain.
    public func restorationWasRefused(by server: UpstreamPool) {
        notice(
            "a client is closed: Redis refuses to restore its subscriptions or options; check its user's ACL",
            ["master": "\(server.topology.masterName)"])
    }

    /// Notes on all loops that a link from this address is set up with `count` commands; nil if it will serve no clients.
    func linkSettles(from address: [UInt8], count: Int?) {
        tellAll { context in
            guard let count else { return context.ownTraffic.hideProbe(from: address, now: context.loop.nowMilliseconds) }
            context.ownTraffic.hideSetup(from: address, count: count, now: context.loop.nowMilliseconds)
        }
    }
}
