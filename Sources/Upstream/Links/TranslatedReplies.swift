import Bytes

/// The awaited replies on one link that do not pass as they are, by their places among all of its replies.
final class TranslatedReplies {
    private enum Treatment {
        /// - Parameter savedBytes: how much shorter the sent request is than the one that the ledger keeps.
        case translation(ReplyTranslator, savedBytes: Int)
        /// The reply to INFO that tells which server the link leads to.
        case identification((_ information: [UInt8]) -> Void)
    }

    private static let informationBytesMax = 64 << 10

    private var treatments = FirstInFirstOut<(place: Int, treatment: Treatment)>()
    private var answeredCount = 0
    private var information: [UInt8] = []
    /// How much shorter all unanswered requests are on the wire than in the ledger.
    private(set) var savedBytes = 0

    var isEmpty: Bool { treatments.isEmpty }

    /// - Parameter awaitedCount: how many replies come before it.
    func expect(_ translator: ReplyTranslator, savedBytes: Int, after awaitedCount: Int) {
        treatments.append((answeredCount + awaitedCount, .translation(translator, savedBytes: savedBytes)))
        self.savedBytes += savedBytes
    }

    func expectIdentification(after awaitedCount: Int, _ identified: @escaping (_ information: [UInt8]) -> Void) {
        treatments.append((answeredCount + awaitedCount, .identification(identified)))
    }

    /// Takes the next bytes of one reply. Returns what its owner gets in their place; nil if they pass as they are.
    func replacement(for bytes: UnsafeRawBufferPointer) -> [UInt8]? {
        guard let next = treatments.first, next.place == answeredCount, !bytes.isEmpty else { return nil }
        switch next.treatment {
        case .translation(let translator, _): return translator.isDone ? nil : translator.translated(bytes) ?? []
        case .identification:
            if information.count < Self.informationBytesMax { information += bytes }
            return nil
        }
    }

    func answered(_ count: Int) {
        answeredCount += count
        while let next = treatments.first, next.place < answeredCount {
            treatments.dropFirst()
            switch next.treatment {
            case .translation(_, let saved): savedBytes -= saved
            case .identification(let identified): identified(exchange(&information, with: []))
            }
        }
    }
}
