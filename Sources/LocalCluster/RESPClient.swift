import Bytes
import EventLoop
import RESP

/// A simple blocking Redis client, for the demo and for tests.
package final class RESPClient {
    package let stream: BlockingStream
    private var replies = ReplyStream(bytesMax: 1 << 30)

    /// - Parameter serverName: the name to ask for with TLS; nil for `host`.
    /// - Throws: ``IOError`` if the connection fails.
    package init(
        port: UInt16, host: String = "127.0.0.1", timeoutMilliseconds: Int = 10_000, tls: TLSClientContext? = nil, serverName: String? = nil
    ) throws {
        guard let ip = IPAddress(host) else { throw IOError("connect", detail: "\(host) is no address") }
        stream = try BlockingStream(SocketAddress(ip, port: port), timeoutMilliseconds: timeoutMilliseconds, tls: tls, serverName: serverName ?? host)
    }

    /// Sends a command and waits for its reply.
    @discardableResult
    package func command(_ arguments: String...) throws -> ReplyValue {
        try command(arguments.map { Array($0.utf8) })
    }

    /// Sends a command and waits for its reply.
    @discardableResult
    package func command(_ arguments: [[UInt8]]) throws -> ReplyValue {
        try send(arguments)
        return try reply()
    }

    /// Sends a command without waiting for the reply.
    package func send(_ arguments: String...) throws { try send(arguments.map { Array($0.utf8) }) }

    package func send(_ arguments: [[UInt8]]) throws { try stream.write(CommandWriter.encode(arguments)) }

    /// Returns the next reply.
    ///
    /// - Throws: ``IOError`` if the connection ends or times out, and ``ReplyError`` if the reply is not RESP.
    package func reply() throws -> ReplyValue {
        while true { if let value = try replyIfReadable() { return value } }
    }

    /// Reads once, and returns the next reply if it is complete then.
    package func replyIfReadable() throws -> ReplyValue? {
        if let value = try replies.next() { return value }
        let bytes = try stream.read()
        if bytes.isEmpty { throw IOError("read", detail: "the connection was closed") }
        bytes.withUnsafeBytes { replies.append($0) }
        return try replies.next()
    }

    /// Returns the next reply if it was already read.
    package func bufferedReply() throws -> ReplyValue? { try replies.next() }
}
