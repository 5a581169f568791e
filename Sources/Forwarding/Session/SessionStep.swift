import RESP

/// What a connection must do next with its client's input. The functions named here are those of ``ClientSession``.
public enum SessionStep: Equatable {
    /// More input is needed: call again with the rest of these bytes and more after them.
    case needInput
    /// Nothing has to be done about the bytes up to `end`.
    case skip(end: Int)
    /// Send `count` whole requests up to `end` over the shared link, then call `shared(_:)`. `reads` of them only read.
    case share(end: Int, count: Int, reads: Int)
    /// Send the transaction up to `end`, from MULTI to EXEC, over the shared link in one piece, then call `shared(_:)` for one request.
    /// It has `count` commands, and as many replies.
    case shareTransaction(end: Int, count: Int, reads: Int)
    /// Run the script up to `end`: as for ``share(end:count:reads:)`` if it is short, otherwise as for ``needLink(end:)`` once
    /// nothing is in flight.
    case callScript(ShortScripts.Name, CommandKind, end: Int)
    /// Send one request in this form over the shared link, then call `shared(_:)`.
    case shareRewritten([UInt8], end: Int, reads: Int)
    /// Send the request up to `end` and translate its reply, then call `shared(_:)`. All but scans need a link for
    /// themselves. If the request was inline, it is given in RESP.
    case translate(ReplyTranslation, [UInt8]?, end: Int)
    /// Give the request up to `end` to the client's router, then call `shared(_:)`. If it was inline, it is given in RESP. Behind routes
    /// or a cluster, this takes the place of ``translate(_:_:end:)`` and of all that needs an own link.
    case route([UInt8]?, end: Int)
    /// Offer the router an incomplete request with this head, which has at least so many bytes. If it takes it in pieces, call
    /// `beganPassing()`; otherwise more input is needed.
    case routeBeginning(RequestFrame, announcedBytes: Int)
    /// Give the router the next piece of that request.
    case routePiece(end: Int, isLast: Bool)
    /// Let a master check this login. With a `version` it is a HELLO, which goes on as ``greet(version:name:end:)``.
    case logIn(user: [UInt8]?, password: [UInt8], version: Int?, name: [UInt8]?, end: Int)
    /// Find out whether the client's user may send the request up to `end`. If so, go on with `nextSingle`.
    case checkRights(RightsQuestion, end: Int)
    /// Take a link for the client alone, then call `pinned(now:)`. `end` is the end of the request that needs it; nil if
    /// that is incomplete.
    case needLink(end: Int?)
    /// Send the bytes up to `end` over the client's own link.
    case forward(end: Int)
    /// Send a request in this form over the client's own link.
    case forwardRewritten([UInt8], end: Int)
    /// Send this WAIT or WAITAOF over the client's own link as a ``ReplicaWait``; nothing else is in flight. `isQueued` means that
    /// a transaction is open.
    case waitForReplicas([UInt8], isQueued: Bool, end: Int)
    /// Send this XREAD over the client's own link behind the questions about its ``StreamEnds``; nothing else is in flight.
    case readNewEntries([UInt8], end: Int)
    /// Check the cursor of this scan, which must go over the client's own link, and pass the result to
    /// ``ClientSession/scanWasChecked(_:end:_:)``.
    case checkScan([UInt8], end: Int)
    /// The client chose this database. It holds once Redis has accepted it. A router may have requests in flight.
    case select(Int, end: Int)
    /// The client chose this protocol version, and perhaps a name. They hold once Redis has accepted them.
    case greet(version: Int, name: [UInt8]?, end: Int)
    /// Answer the request up to `end` with this reply, without sending it.
    case answer([UInt8], end: Int)
    /// Answer this question about the cluster that the port presents itself as.
    case describeCluster([[UInt8]], end: Int)
    /// The client's name or library has changed. Answer with this reply.
    case name([UInt8], end: Int)
    /// RESET: discard the client's state, and answer with this reply.
    case reset([UInt8], end: Int)
    /// Answer with this reply, then disconnect the client.
    case close([UInt8], CloseReason)
    /// The request up to `end` has failed, and so has the transaction that it belongs to.
    case fail(RequestFailure, end: Int)
    /// The next request must wait for replies.
    case wait
}
