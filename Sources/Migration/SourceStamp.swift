/// Ties a record to the server whose data were copied, however its address is written.
package struct SourceStamp: Equatable, Sendable {
    /// The source's process, and where the target stores its keys.
    package struct Subject: Equatable, Sendable {
        fileprivate let digest: UInt64

        /// The client name of an instance that watches this very move.
        package var followerName: String { "\(MoveRecord.libraryPrefix)\(String(digest, radix: 16))_follower" }
    }

    package let subject: Subject
    /// Of the replication ID. The fence leaves that as it is, and REPLICAOF NO ONE changes it.
    private let history: UInt64
    /// The writes since the last save.
    private let changeCount: UInt64
    package let hasKeys: Bool

    package init(_ subject: Subject, replicationID: String, changeCount: Int, hasKeys: Bool) {
        self.subject = subject
        history = Digest.of(replicationID)
        self.changeCount = UInt64(clamping: changeCount)
        self.hasKeys = hasKeys
    }

    init?(text: String) {
        let numbers = text.split(separator: " ").compactMap { UInt64($0, radix: 16) }
        guard numbers.count >= 4 else { return nil }
        subject = Subject(digest: numbers[0])
        history = numbers[1]
        changeCount = numbers[2]
        hasKeys = numbers[3] != 0
    }

    var text: String { [subject.digest, history, changeCount, hasKeys ? 1 : 0].map { String($0, radix: 16) }.joined(separator: " ") }

    /// Returns whether somebody has lifted the fence since `recorded`; nil if this is another process, which cannot tell.
    func hasLiftedFence(of recorded: SourceStamp) -> Bool? { subject == recorded.subject ? history != recorded.history : nil }

    /// Returns whether this process shows writes after `recorded`. A save hides them.
    func hasWrites(after recorded: SourceStamp) -> Bool { subject == recorded.subject && changeCount != recorded.changeCount && changeCount != 0 }
}

extension SourceStamp.Subject {
    package init(processID: String, _ placement: KeyPlacement) {
        self.init(digest: Digest.of("\(processID) {\(placement.hashTag)} \(placement.isStandalone)"))
    }
}
