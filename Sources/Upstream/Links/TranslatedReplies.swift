import Bytes

/// The awaited replies on one link that do not pass as they are, by their places among all of its replies.
struct TranslatedReplies {
    private enum Treatment {
        /// - Parameter savedBytes: how much shorter the sent request is than the one that the ledger keeps.
        case translation(ReplyTranslator, savedBytes: Int)
        /// The reply to INFO that tells which server the link leads to.
        case identification
    }

    private static let informationBytesMax = 64 << 10

    private var treatments = FirstInFirstOut<(place: Int, treatment: Treatment)>()
    private var answeredCount = 0
    /// What has come of the reply to INFO; nil unless that reply is awaited.
    private var information: [UInt8]?
    /// How much shorter all unanswered requests are on the wire than in the ledger.
    private(set) var savedBytes = 0

    @inline(__always) var isEmpty: Bool { treatments.isEmpty }
    var isIdentifying: Bool { information != nil }
    /// How many replies must be awaited for the last treatment to get its own.
    var replyCount: Int { treatments.last.map { $0.place + 1 - answeredCount } ?? 0 }

    /// - Parameter awaitedCount: how many replies come before it.
    mutating func expect(_ translator: ReplyTranslator, savedBytes: Int, after awaitedCount: Int) {
        treatments.append((answeredCount + awaitedCount, .translation(translator, savedBytes: savedBytes)))
        self.savedBytes += savedBytes
    }

    mutating func expectIdentification(after awaitedCount: Int) {
        treatments.append((answeredCount + awaitedCount, .identification))
        information = []
    }

    /// Takes the next bytes of one reply. Returns what its owner gets in their place; nil if they pass as they are.
    mutating func replacement(for bytes: UnsafeRawBufferPointer) -> [UInt8]? {
        guard let next = treatments.first, next.place == answeredCount, !bytes.isEmpty else { return nil }
        switch next.treatment {
        case .translation(let translator, _): return translator.isDone ? nil : translator.translated(bytes) ?? []
        case .identification:
            if information?.count ?? 0 < Self.informationBytesMax { information?.append(contentsOf: bytes) }
            return nil
        }
    }

    /// Returns the reply to INFO if it is among the `count` that have ended.
    mutating func answered(_ count: Int) -> [UInt8]? {
        var identification: [UInt8]?
        answeredCount += count
        while let next = treatments.first, next.place < answeredCount {
            treatments.dropFirst()
            switch next.treatment {
            case .translation(_, let saved): savedBytes -= saved
            case .identification: identification = information.take()
            }
        }
        return identification
    }
}
