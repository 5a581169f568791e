import Forwarding

/// Loading scripts into a new master.
extension UpstreamPool {
    /// Notes a change to the server's scripts. Returns whether it is new.
    func noteScriptEvent(_ event: ScriptEvent) -> Bool {
        if case .flushed = event { shortScripts.forget() }
        guard scripts.noteScriptEvent(event) else { return false }
        cluster?.noteScriptEvent(event)
        return true
    }

    /// Loads the scripts of `cluster` into the server, which has become one of its masters.
    func adoptScripts(of cluster: UpstreamPool) {
        scripts.adopt(cluster.scripts)
        loadScripts()
    }

    /// Loads the scripts of the former master into a new one. Links on which they may be called are opened only afterwards.
    func loadScripts() {
        guard let route else { return }
        scripts.load(generation: route.generation, now: loop.nowMilliseconds) { [unowned self] loader in
            newLink(carrying: SessionState(), for: loader) != nil
        } done: {
            [unowned self] link in
            link?.mayOweReplies = true
            if let link { recycle(link) }
            wakeWaiters()
        }
    }
}
