import EventLoop
import Forwarding
import RESP

/// Loads the known scripts into a new master, over a link of its own, before clients may call them there.
final class ScriptLoader: UpstreamLinkOwner {
    private static let limitMilliseconds = 1000

    private let requests: [UInt8]
    private var repliesLeft: Int
    private var framer: ReplyFramer
    private let startedAt: Int
    private var done: ((UpstreamLink?) -> Void)?

    /// - Parameter done: called with the link once all replies have arrived, or with nil if the link is lost.
    init(_ cache: ScriptCache, nestingDepthMax: Int, now: Int, _ done: @escaping (UpstreamLink?) -> Void) {
        requests = cache.requests
        repliesLeft = cache.scripts.count
        framer = ReplyFramer(nestingDepthMax: nestingDepthMax)
        startedAt = now
        self.done = done
    }

    /// Returns whether loading takes longer than clients should wait.
    func isOverdue(now: Int) -> Bool { now - startedAt > Self.limitMilliseconds }

    func linkBecameReady(_ link: UpstreamLink) { link.send(requests) }

    func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) {
        let span = bytes.bindMemory(to: UInt8.self).span
        var start = 0
        while start < bytes.count {
            switch framer.advance(span, from: start) {
            case .incomplete: return
            case .malformed: return link.abandon("unreadable reply to SCRIPT LOAD")
            case .reply(_, let end):
                repliesLeft -= 1
                start = end
            }
        }
        if repliesLeft == 0 { end(link) }
    }

    func linkDrained(_ link: UpstreamLink) {}
    func linkClosed(_ link: UpstreamLink, reason: LinkEnd) { end(nil) }

    private func end(_ link: UpstreamLink?) {
        let done = done
        self.done = nil
        done?(link)
    }
}

/// The scripts to load into the next master, and whether it has them.
final class MasterScripts {
    private var cache: ScriptCache
    private let nestingDepthMax: Int
    /// The generation of the master that has them; 0 before the first master.
    private var generation: UInt64 = 0
    private var loader: ScriptLoader?

    init(bytesMax: Int, nestingDepthMax: Int) {
        cache = ScriptCache(bytesMax: bytesMax)
        self.nestingDepthMax = nestingDepthMax
    }

    var known: [[UInt8]] { cache.scripts }

    /// Whether the scripts are being loaded, so that none may be called yet.
    var isLoading: Bool { loader != nil }

    /// Notes a change to the server's scripts. Returns whether it is new.
    func noteScriptEvent(_ event: ScriptEvent) -> Bool {
        switch event {
        case .loaded(let script): return cache.insert(script)
        case .flushed:
            defer { cache.removeAll() }
            return !cache.isEmpty
        }
    }

    /// Takes over what `other` knows, for a master that has none of it.
    func adopt(_ other: MasterScripts) {
        for script in other.cache.scripts { _ = cache.insert(script) }
        serverMayBeEmpty()
    }

    func serverMayBeEmpty() { generation = .max }

    /// Loads the scripts into the master of generation `current`, unless it has them.
    ///
    /// - Parameters:
    ///   - connect: opens a link for the loader; returns false if that is not possible now.
    ///   - done: called at the end, with the link if it still exists.
    func load(generation current: UInt64, now: Int, connect: (ScriptLoader) -> Bool, done: @escaping (UpstreamLink?) -> Void) {
        if let loader, loader.isOverdue(now: now) {
            // Clients do not wait any longer. EVALSHA returns NOSCRIPT then, which they can handle.
            generation = current
            self.loader = nil
        }
        guard generation != current, loader == nil else { return }
        guard generation != 0, !cache.isEmpty else {
            generation = current
            return
        }
        let loader = ScriptLoader(cache, nestingDepthMax: nestingDepthMax, now: now) { [unowned self] link in
            self.loader = nil
            if link != nil { generation = current }
            done(link)
        }
        if connect(loader) { self.loader = loader }
    }
}
