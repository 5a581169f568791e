import Bytes
import RESP

/// Asks a subscriber's new server whether the subscriber can go on in silence. The questions go ahead of the subscriptions, on the same link.
///
/// A process that has lived on has published to others while the subscriber had no link. And a program that switches key events on does so
/// when it connects, so it must connect again if they are off.
public final class GapCheck {
    private enum Question { case process, keyEvents }

    private static let setting: String = "notify-keyspace-events"
    private static let channelPrefixes: [String] = ["__key", "__subkey"]

    /// Whether the subscriber must be disconnected. It is final once ``read(_:)`` has returned an end.
    public private(set) var hasGap: Bool = false
    private let former: ServerTrace?
    private var present: ServerTrace
    private var questions: [Question] = []
    private var framer: ReplyFramer = ReplyFramer()
    private var reply: [UInt8] = []

    /// Returns nil if there is nothing to ask.
    ///
    /// - Parameter former: the server of the lost link; nil if the link was replaced on purpose.
    public init?(_ topics: [ChannelTopic], from former: ServerTrace?, to present: ServerTrace) {
        self.former = former
        self.present = present
        if let former, !present.isOtherProcess(than: former) {
            questions.append(.process)
        }
        if topics.contains(where: { topic in Self.channelPrefixes.contains { topic.name.starts(with: $0.utf8) } }) {
            questions.append(.keyEvents)
        }
        guard !questions.isEmpty else { return nil }
    }

    public var requests: [UInt8] {
        questions.flatMap { $0 == .process ? OwnCommand.encode("INFO", "server") : OwnCommand.encode("CONFIG", "GET", Self.setting) }
    }

    /// Reads the next bytes of the link. Returns where the last reply ends in them; nil while one is missing.
    public func read(_ bytes: Span<UInt8>) -> Int? {
        var start: Int = 0
        while !questions.isEmpty {
            guard start < bytes.count else { return nil }
            switch framer.advance(bytes, from: start) {
            case .incomplete:
                reply += [UInt8](bytes.extracting(droppingFirst: start))
                return nil
            case .malformed:
                hasGap = true
                return start
            case .reply(_, let end):
                take(exchange(&reply, with: []) + [UInt8](bytes.extracting(start..<end)), to: questions.removeFirst())
                start = end
            }
        }
        return start
    }

    private func take(_ reply: [UInt8], to question: Question) {
        switch question {
        case .process:
            // The watch may not have noticed a restart yet.
            present.process = ServerTrace.runID(inInformation: String(decoding: reply, as: UTF8.self)) ?? present.process
            hasGap = former.map { !present.isOtherProcess(than: $0) } ?? false
        case .keyEvents:
            // If the server does not tell, the program could not have switched them on.
            let areOff: Bool = ReplyValue(reply.span)?.elements?.map(\.text) == [Self.setting, ""]
            hasGap = hasGap || areOff
        }
    }
}
