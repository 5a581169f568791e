import Forwarding
import RESP

/// Scripts on shared links (``ShortScripts``).
extension UpstreamPool {
    func limitShortScripts() { shortScripts.limitMicroseconds = settings.keepsClients ? settings.sharedScriptMicroseconds : 0 }

    /// Returns whether a call of `script` by a user may use a shared link now. Behind routes, the server of its keys has a say as well.
    public func mayShare(_ script: ShortScripts.Name, as identity: Int) -> Bool {
        shortScripts.isShort(script) && (cluster == nil ? sharesScripts(as: identity) : !serverIsPaused)
    }

    /// Returns whether the server's shared links may carry short scripts of a user now.
    func sharesScripts(as identity: Int) -> Bool {
        guard shortScripts.limitMicroseconds > 0, !serverIsPaused else { return false }
        if shortScripts.server == .unknown, !shortScripts.usersWithoutEval.contains(identity) { checkScriptErrors(as: identity) }
        return shortScripts.server == .safe
    }

    /// Notes bytes for `owner` in which `count` replies end.
    @inline(__always) public func timeScripts(_ bytes: UnsafeRawBufferPointer, completing count: Int, for owner: RequestLedger.Owner) {
        if shortScripts.isTiming { shortScripts.repliesArrived(count, isError: bytes.first == UInt8(ascii: "-"), for: owner, now: loop.turnStamp) }
    }

    /// Uses own links for transactions and scripts again, because the server is another one, or may have changed its rules.
    func distrustServer() {
        transactions.forget()
        shortScripts.forget()
        (shortScripts.server, shortScripts.usersWithoutEval) = (.unknown, [])
    }

    /// Lets a script fail with a line end in its error. A safe server sends both halves as one reply.
    private func checkScriptErrors(as identity: Int) {
        let script = #"error('Mastergate checks' .. '\r\n+' .. 'line' .. ' ends')"#
        let question = ServerQuestion(CommandWriter.encode("EVAL", script, "0")) { [unowned self] answered in
            answered?.link.discard()
            guard shortScripts.server == .asked else { return }
            guard case .error(let text)? = answered?.answer, !text.hasPrefix("BUSY"), !text.hasPrefix("LOADING") else { return distrustServer() }
            if text.hasPrefix("NOPERM") || text.hasPrefix("NOAUTH"), shortScripts.usersWithoutEval.count < settings.identitiesMax {
                shortScripts.usersWithoutEval.insert(identity)
                shortScripts.server = .unknown
                return
            }
            shortScripts.server = text.split(separator: "+").dropFirst().contains { $0.hasPrefix("line ends") } ? .safe : .unsafe
            if shortScripts.server == .unsafe {
                context.notice("scripts keep connections of their own: the server has not shown that it is free of CVE-2025-67733", [:])
            }
        }
        guard let link = link(carrying: SessionState(identity: identity), for: question) else { return }
        shortScripts.server = .asked
        if link.isReady { question.linkBecameReady(link) }
    }
}
