import Bytes
import RESP

/// A command that client libraries send on each new connection, and that could leave state there. Most servers refuse it.
public enum LibraryGreeting: Sendable {
    /// CLIENT MAINT_NOTIFICATIONS, which asks for messages about maintenance.
    case maintenanceMessages
    /// CLIENT CAPA REDIRECT, which changes how a replica refuses commands.
    case redirections
    /// READONLY and READWRITE, which say whether a replica may answer reads.
    case replicaReads

    private static let bytesMax = 256

    /// Returns nil for any other whole request.
    public init?(_ request: Span<UInt8>) {
        guard request.count <= Self.bytesMax, request.begins(with: "*") else { return nil }
        let words = RequestArguments.all(of: request)
        guard let name = words.first, words.allSatisfy({ CommandWord.isPlain($0.span) }) else { return nil }
        let isAboutClient = words.count > 2 && ASCII.equalsIgnoringCase(name, "CLIENT")
        if words.count == 1, ASCII.equalsIgnoringCase(name, "READONLY") || ASCII.equalsIgnoringCase(name, "READWRITE") {
            self = .replicaReads
        } else if isAboutClient, ASCII.equalsIgnoringCase(words[1], "MAINT_NOTIFICATIONS") {
            self = .maintenanceMessages
        } else if isAboutClient, words.count == 3, ASCII.equalsIgnoringCase(words[1], "CAPA"), ASCII.equalsIgnoringCase(words[2], "REDIRECT") {
            self = .redirections
        } else {
            return nil
        }
    }

    /// Returns the reply for every client that sends it, if that `answer` of the server leaves nothing to keep.
    ///
    /// - Parameter meetsReplicas: whether the client's commands can be refused by a replica, as on a direct connection to one.
    public func reply(after answer: ReplyValue, meetsReplicas: Bool) -> [UInt8]? {
        switch answer {
        case .error(let text) where text.hasPrefix("ERR "): Array("-\(text)\r\n".utf8)
        case .simpleString("OK") where self != .maintenanceMessages && !meetsReplicas: LocalReply.ok
        default: nil
        }
    }
}
