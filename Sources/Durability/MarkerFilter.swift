import Bytes
import RESP

/// Takes the markers out of the replies on one link.
///
/// | command | alone | in a transaction |
/// |---|---|---|
/// | KEYS, SCAN | its list is filtered | its list in the reply to EXEC is filtered |
/// | DBSIZE, RANDOMKEY | a script goes before it, whose reply counts if both succeed | the script is queued instead, after a ``ScriptTrial`` |
///
/// A list begins with its length, so such a reply is collected before any of it is passed on.
struct MarkerFilter: ~Copyable {
    private enum Expected {
        case command(KeyspaceCommand)
        /// By their positions in the reply to EXEC.
        case transaction([Int: KeyspaceCommand])
    }

    private let bytesMax: Int
    private var expected = FirstInFirstOut<Expected>()
    private var queued: [Int: KeyspaceCommand] = [:]
    private var scriptReply: [UInt8] = []
    private var reply = ByteBuffer()
    private var isTooLarge = false

    /// - Parameter bytesMax: a larger reply is passed on as it is.
    init(bytesMax: Int) { self.bytesMax = bytesMax }

    // MARK: Requests

    mutating func expect(_ command: KeyspaceCommand) { expected.append(.command(command)) }
    mutating func transactionBegins() { if !queued.isEmpty { queued = [:] } }
    mutating func queue(_ command: KeyspaceCommand, at position: Int) { queued[position] = command }

    /// Notes an EXEC. Returns whether its reply must be filtered.
    mutating func expectTransaction() -> Bool {
        guard !queued.isEmpty else { return false }
        expected.append(.transaction(queued))
        return true
    }

    // MARK: Replies

    mutating func receivedFromScript(_ part: UnsafeRawBufferPointer) { scriptReply += part }

    /// Reads a part of the next expected reply.
    mutating func received(_ part: UnsafeRawBufferPointer, isEnd: Bool, into output: inout HeldReplies) {
        var collected = reply.takeAll()
        collected.append(part)
        isTooLarge = isTooLarge || collected.count > bytesMax
        guard isEnd || isTooLarge else {
            reply = collected
            return
        }
        collected.withUnsafeBytes { filter($0, into: &output) }
        collected.removeAll()
        guard isEnd else { return }
        expected.dropFirst()
        scriptReply = []
        isTooLarge = false
    }

    private func filter(_ bytes: UnsafeRawBufferPointer, into output: inout HeldReplies) {
        switch isTooLarge ? nil : expected.first {
        case .command(let command) where command.needsScript:
            let haveSucceeded = bytes.first != UInt8(ascii: "-") && scriptReply.first != UInt8(ascii: "-")
            scriptReply.withUnsafeBytes { output.append(haveSucceeded ? $0 : bytes) }
        case .command(let command): Self.filter(bytes, of: command, into: &output)
        case .transaction(let commands): Self.filter(bytes, ofTransaction: commands, into: &output)
        case nil: output.append(bytes)
        }
    }

    private static func filter(_ reply: UnsafeRawBufferPointer, ofTransaction commands: [Int: KeyspaceCommand], into output: inout HeldReplies) {
        let span = reply.bindMemory(to: UInt8.self).span
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: span) else { return output.append(reply) }
        // The link's own framer has checked the depth.
        var framer = ReplyFramer(nestingDepthMax: .max)
        var start = reader.offset
        output.append(UnsafeRawBufferPointer(rebasing: reply[..<start]))
        for position in 0..<count {
            guard case .reply(_, let end) = framer.advance(span, from: start) else { break }
            let result = UnsafeRawBufferPointer(rebasing: reply[start..<end])
            if let command = commands[position] { filter(result, of: command, into: &output) } else { output.append(result) }
            start = end
        }
        output.append(UnsafeRawBufferPointer(rebasing: reply[start...]))
    }

    /// Leaves a reply of any other shape than the command's as it is.
    private static func filter(_ reply: UnsafeRawBufferPointer, of command: KeyspaceCommand, into output: inout HeldReplies) {
        let span = reply.bindMemory(to: UInt8.self).span
        var reader = ReplyReader()
        if command == .scan {
            guard reader.next(in: span) == .array(count: 2), reader.nextBulkString(in: span) != nil else { return output.append(reply) }
        }
        let listStart = reader.offset
        guard case .array(let count)? = reader.next(in: span) else { return output.append(reply) }
        var start = reader.offset
        var markers: [Range<Int>] = []
        for _ in 0..<count {
            let keyStart = reader.offset
            guard let key = reader.nextBulkString(in: span) else { return output.append(reply) }
            if Marker.isKey(span.extracting(key)) { markers.append(keyStart..<reader.offset) }
        }
        output.append(UnsafeRawBufferPointer(rebasing: reply[..<listStart]))
        Array("*\(count - markers.count)\r\n".utf8).withUnsafeBytes { output.append($0) }
        for marker in markers {
            output.append(UnsafeRawBufferPointer(rebasing: reply[start..<marker.lowerBound]))
            start = marker.upperBound
        }
        output.append(UnsafeRawBufferPointer(rebasing: reply[start...]))
    }
}
