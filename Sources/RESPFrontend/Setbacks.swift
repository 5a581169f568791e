import Bytes
import EventLoop
import Forwarding
import Upstream

/// What keeps a client from being served at once on a shared link. Few clients have any at a time, and all others pay one word for it.
final class Setbacks {
    /// Input that is incomplete, or waits for earlier replies or for a link.
    var input = ByteBuffer()
    var own: OwnLink?
    /// Requests that have returned from a lost link. They come before everything that the client has sent since.
    var returnedRequests: [ReturnedRequest] = []
    /// Whether reading is paused because there is no memory for the client's large input.
    var waitsForMemory = false
    /// Whether the server could not show the client's last name.
    var isNameHidden = false
    /// Whether the client was killed, by itself or another one, so that nothing more runs for it.
    var isKilled = false
    var isDraining = false

    var areOver: Bool {
        input.isEmpty && own == nil && returnedRequests.isEmpty && !(waitsForMemory || isNameHidden || isKilled || isDraining)
    }
}

extension RESPConnection {
    var begunSetbacks: Setbacks {
        let begun = setbacks ?? Setbacks()
        setbacks = begun
        return begun
    }

    /// Bytes of input that have not been handled yet.
    var pendingBytes: Int { setbacks?.input.count ?? 0 }

    var own: OwnLink? {
        get { setbacks?.own }
        set { if newValue !== own { begunSetbacks.own = newValue } }
    }

    var hasReturnedRequests: Bool { setbacks?.returnedRequests.isEmpty == false }

    var returnedRequests: [ReturnedRequest] {
        get { setbacks?.returnedRequests ?? [] }
        // In place: a setter would copy all requests to remove one.
        _modify { yield &begunSetbacks.returnedRequests }
    }

    var waitsForMemory: Bool {
        get { setbacks?.waitsForMemory ?? false }
        set { if newValue != waitsForMemory { begunSetbacks.waitsForMemory = newValue } }
    }

    var isNameHidden: Bool {
        get { setbacks?.isNameHidden ?? false }
        set { if newValue != isNameHidden { begunSetbacks.isNameHidden = newValue } }
    }

    var isKilled: Bool {
        get { setbacks?.isKilled ?? false }
        set { if newValue != isKilled { begunSetbacks.isKilled = newValue } }
    }

    var isDraining: Bool {
        get { setbacks?.isDraining ?? false }
        set { if newValue != isDraining { begunSetbacks.isDraining = newValue } }
    }
}
