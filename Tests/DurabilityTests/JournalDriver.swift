import Bytes
import Forwarding
import RESP

@testable import Durability

/// A ``LinkJournal`` with texts in place of bytes.
final class JournalDriver {
    var journal: LinkJournal
    var conditions = LinkJournal.Conditions()
    /// The number of the next round, and whether it is wanted.
    var (ticket, isRoundWanted) = (1, false)

    init(name: String = "k", holdsReads: Bool = false) {
        journal = LinkJournal(.standard, holdsReads: holdsReads)
        (conditions.wallMilliseconds, conditions.holdMilliseconds) = (1_800_000_000_000, 15_000)
        conditions.marker = { Marker(name: name, tag: "", database: $0) }
    }

    static func bytes(_ commands: [String]) -> [UInt8] { commands.flatMap { CommandWriter.encode($0.split(separator: " ").map { Array($0.utf8) }) } }

    func sendBytes(_ bytes: [UInt8]) -> [UInt8] {
        bytes.withUnsafeBytes { journal.submit($0) }
        var output = ByteBuffer()
        journal.send(to: &output, conditions)
        return output.withUnsafeBytes { Array($0) }
    }

    /// Returns the words of each request that reaches the socket.
    func sendWords(_ commands: [String]) -> [[String]] {
        let output = sendBytes(Self.bytes(commands))
        return KeptRequest.all(in: output.span).map { RequestArguments.all(of: $0.span).map { String(decoding: $0, as: UTF8.self) } }
    }

    /// Returns the names of these.
    @discardableResult func send(_ commands: String...) -> [String] { sendWords(commands).map { $0[0] } }

    /// Returns what the owner gets at once.
    @discardableResult func receive(_ replies: String) -> String {
        Array(replies.utf8).withUnsafeBytes {
            journal.received($0, now: conditions.now) {
                isRoundWanted = true
                return ticket
            }
        }
        return released()
    }

    func beginRound() -> Int {
        (ticket, isRoundWanted) = (ticket + 1, false)
        return ticket - 1
    }

    @discardableResult func confirm(_ round: Int? = nil) -> String {
        journal.confirmed(round ?? beginRound())
        return released()
    }

    private func released() -> String {
        let bytes = journal.takeReleased()
        journal.forgetReleased()
        return bytes.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
    }

    func settle(time: Int?) -> (replies: String, unsentBytes: Int) {
        var unsentBytes = 0
        let replies = journal.settle(time: time, socketBytes: 0, unsentBytes: &unsentBytes)
        return (replies.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }, unsentBytes)
    }
}
