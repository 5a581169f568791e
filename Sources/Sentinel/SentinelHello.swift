import Bytes
import RESP

/// A sentinel's announcement on the `__sentinel__:hello` channel of the servers that it watches: itself and its claim.
///
///     ip,port,runid,current_epoch,master_name,master_ip,master_port,master_config_epoch
///
/// Anyone who may PUBLISH there can forge it, so it is only a reason to ask, like any other event. If no sentinel can be asked,
/// the claim counts only if the named server's ROLE confirms it. Source: `sentinel.c`, `sentinelSendHello`.
package struct SentinelHello: Sendable, Equatable {
    package let runID: String
    /// The newest epoch that the sentinel knows, of any master.
    package let currentEpoch: UInt64
    package let masterName: String
    package let claim: MasterClaim

    /// Nil if the message is not a hello.
    package init?(_ payload: String) {
        let fields = payload.split(separator: ",", omittingEmptySubsequences: false)
        guard fields.count == 8, let port = UInt16(fields[6]), port > 0, let epoch = UInt64(fields[7]), !fields[5].isEmpty, !fields[4].isEmpty
        else { return nil }
        runID = String(fields[2])
        currentEpoch = UInt64(fields[3]) ?? 0
        masterName = String(fields[4])
        claim = MasterClaim(Endpoint(host: String(fields[5]), port: port), epoch: epoch)
    }
}

/// The protocol of a connection that listens for sentinels' hellos on a server. Pure.
package struct HelloSession: ~Copyable {
    private var replies = ReplyStream(bytesMax: 1 << 20)

    package init() {}

    /// Returns the first bytes to send on a new connection.
    package func opened(user: [UInt8]?, password: [UInt8]?) -> [UInt8] {
        SentinelCredentials.encode(user: user, password: password) + CommandWriter.encode("SUBSCRIBE", "\(SentinelChannel.hello)")
    }

    /// Returns a PING, which a live server answers.
    package func ping() -> [UInt8] { CommandWriter.encode("PING") }

    /// Parses received bytes. Returns the hellos among them and any error from the server.
    ///
    /// - Throws: ``ReplyError`` if the bytes are not RESP. The connection must then be closed.
    package mutating func received(_ bytes: UnsafeRawBufferPointer) throws(ReplyError) -> (hellos: [SentinelHello], refusal: String?) {
        replies.append(bytes)
        var hellos: [SentinelHello] = []
        var refusal: String?
        while let reply = try replies.next() {
            refusal = reply.errorText ?? refusal
            guard let parts = reply.elements, parts.count == 3, parts[0].text == "message", let hello = parts[2].text.flatMap(SentinelHello.init)
            else { continue }
            hellos.append(hello)
        }
        return (hellos, refusal)
    }
}
