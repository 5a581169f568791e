/// Whether the user of a link may run the ``KeyspaceScripts``. A transaction must know that before MULTI, because a refusal would abort it.
struct ScriptTrial {
    /// How long the result holds for transactions that come in steps. Few of them need it.
    private static let validMilliseconds = 10_000

    private var sentAt: Int?
    private var awaitedCount = 0
    private var wasAccepted = false

    var isAwaited: Bool { awaitedCount > 0 }
    var hasPassed: Bool { wasAccepted && sentAt != nil }

    /// Returns whether a trial goes before the transaction that `bytes` begin with, and notes that it does.
    mutating func begins(before bytes: Span<UInt8>, now: Int) -> Bool {
        guard KeyspaceCommand.needsScript(transaction: bytes) ?? sentAt.map({ now - $0 > Self.validMilliseconds }) ?? true else { return false }
        sentAt = now
        awaitedCount += 1
        return true
    }

    mutating func answered(isError: Bool) {
        awaitedCount -= 1
        wasAccepted = !isError
    }

    mutating func userChanged() { sentAt = nil }
}
