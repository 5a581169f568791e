import Bytes
import RESP

/// A connection of a server, sentinel or client of the model. It reads and writes whole values of RESP2, and the pushes and nulls of RESP3.
final class ModelConnection {
    let end: WireEnd
    var valueArrived: (ReplyValue) -> Void = { _ in }
    var peerClosed: () -> Void = {}
    private(set) var channels: [String] = []
    /// The commands since MULTI; nil outside of a transaction.
    var transaction: [[String]]?
    var hasTransactionFailed = false
    /// Each watched list as it was at its WATCH. Its length could be the same again after a copy from another master.
    var watched: [String: [String]] = [:]
    /// The parts of a sentinel's report, which may change between two commands.
    var toldEpoch: UInt64 = 0
    var toldMaster: Endpoint?
    var reportCount = 0
    /// The numbers of the reports that an empty hello has followed. Those decide on a lead, and not on the master.
    var testimonies: Set<Int> = []
    var id = 0
    /// Nil for the default user.
    private(set) var user: String?
    var speaksRESP3 = false
    /// Only a watch asks for INFO.
    var isOfWatch = false
    /// CLIENT NO-EVICT ON.
    var isExemptFromEviction = false
    /// CLIENT REPLY OFF.
    var isSilent = false
    /// While it is set, no further command is read.
    var isBlocked = false
    /// Ends the client's BLPOP or XREAD with an error; nil if it awaits no data.
    var endWait: ((ReplyValue) -> Void)?
    private var input = ReplyStream(bytesMax: 1 << 20)

    init(_ end: WireEnd, in process: ModelProcess) {
        self.end = end
        end.becameReadable = { process.perform { self.read() } }
    }

    var isOpen: Bool { !end.isClosed }

    func send(_ value: ReplyValue, read: @escaping () -> Void = {}) {
        guard !isSilent else { return }
        end.send(speaksRESP3 && value == .null ? Array("_\r\n".utf8) : value.encoded, read: read)
    }

    private func push(_ value: ReplyValue, read: @escaping () -> Void = {}) {
        guard speaksRESP3 else { return send(value, read: read) }
        end.send([UInt8(ascii: ">")] + value.encoded.dropFirst(), read: read)
    }

    func logIn(as name: String) { user = name == "default" ? nil : name }

    func subscribe(to names: some Sequence<String>) {
        for name in names {
            channels.append(name)
            push(.array([.bulk("subscribe"), .bulk(name), .integer(Int64(channels.count))]))
        }
    }

    func unsubscribe(from names: some Sequence<String>) {
        for name in names {
            channels.removeAll { $0 == name }
            push(.array([.bulk("unsubscribe"), .bulk(name), .integer(Int64(channels.count))]))
        }
    }

    func publish(_ message: String, on channel: String, read: @escaping () -> Void = {}) {
        if channels.contains(channel) { push(.bulks(["message", channel, message]), read: read) }
    }

    /// Goes on reading after `finish`, unless that blocks it again.
    func unblock(after finish: () -> Void) {
        isBlocked = false
        finish()
        read()
    }

    private func read() {
        // Redis notices the end of a client that awaits data.
        if endWait != nil, end.received.contains(where: { if case .bytes = $0 { false } else { true } }) {
            end.close()
        }
        do {
            while isOpen, !isBlocked {
                if let value = try input.next() {
                    valueArrived(value)
                    continue
                }
                guard !end.received.isEmpty else { return }
                guard case .bytes(let bytes, _) = end.received.removeFirst() else {
                    peerClosed()
                    return end.close()
                }
                bytes.withUnsafeBytes { input.append($0) }
            }
        } catch {
            preconditionFailure("Cannot read what the proxy has sent: \(error)")
        }
    }
}

extension ReplyValue {
    static let ok = ReplyValue.simpleString("OK")

    static func bulk(_ text: String) -> ReplyValue { .bulkString(Array(text.utf8)) }

    static func bulks(_ texts: [String]) -> ReplyValue { .array(texts.map(bulk)) }

    static func record(_ fields: [(String, String)]) -> ReplyValue { bulks(fields.flatMap { [$0.0, $0.1] }) }

    /// The words of a command.
    var words: [String] { elements?.compactMap(\.text) ?? [] }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return bytes
    }

    private func append(to output: inout [UInt8]) {
        func line(_ sign: Unicode.Scalar, _ text: String) {
            output.append(UInt8(ascii: sign))
            output.append(contentsOf: text.utf8)
            output.append(contentsOf: "\r\n".utf8)
        }
        switch self {
        case .simpleString(let text): line("+", text)
        case .error(let text): line("-", text)
        case .integer(let number): line(":", String(number))
        case .bulkString(let bytes):
            line("$", String(bytes.count))
            output.append(contentsOf: bytes)
            output.append(contentsOf: "\r\n".utf8)
        case .array(let elements):
            line("*", String(elements.count))
            for element in elements { element.append(to: &output) }
        case .null: line("*", "-1")
        case .boolean, .number, .map: preconditionFailure("Cannot write \(self) in RESP2")
        }
    }
}
