import Bytes
import Forwarding
import RESP

/// The last entries of the streams that an XREAD waits for with `$`. If it has to go on at another node, `$` would skip what was added between.
///
/// Source: https://redis.io/docs/latest/commands/xread/
struct StreamEnds {
    /// Each with the position of its `$` among the arguments.
    private var answers: [(position: Int, answer: GatheredAnswer)] = []

    /// Asks for them ahead of `request`. Returns nil if that waits for no new entries.
    init?(_ request: Span<UInt8>, slot: Int, _ session: ClusterSession) {
        let arguments = RequestArguments.all(of: request)
        let count = session.commands.keys(of: request)?.count ?? 0
        for position in arguments.indices.suffix(count) where position > count && arguments[position] == [UInt8(ascii: "$")] {
            let question = OwnCommand.encode("XREVRANGE", [arguments[position - count]] + ["+", "-", "COUNT", "1"].map { Array($0.utf8) })
            let place = session.expectGathered(changesData: false)
            session.silentPlaces.insert(place)
            if let answer = session.gathered[place] { answers.append((position, answer)) }
            session.wait(WaitingRequest(place: place, slot: slot, request: question, target: .owner))
        }
        if answers.isEmpty { return nil }
    }

    /// Returns the request with the ids that are known in place of `$`.
    func inserted(into request: [UInt8]) -> [UInt8] {
        var arguments = RequestArguments.all(of: request.span)
        for (position, answer) in answers where answer.isComplete && answer.isSuccess && position < arguments.count {
            var reader = ReplyReader()
            let reply = answer.reply
            guard let entries = ReplyValue(reply.span, reader: &reader)?.elements else { continue }
            arguments[position] = Array((entries.first?.elements?.first?.text ?? "0-0").utf8)
        }
        return CommandWriter.encode(arguments)
    }
}
