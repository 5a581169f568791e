/// Writes that a master had acknowledged, and that the next one lacks.
package struct WriteLoss: Sendable, Equatable {
    /// The address of the master that lacks them.
    package let master: String
    /// Bytes of the replication stream. There may be more.
    package let bytes: Int
    /// When the first of them was made, and when the loss was seen; in milliseconds since 1970.
    package let sinceMilliseconds: Int
    package let atMilliseconds: Int

    package init(master: String, bytes: Int, sinceMilliseconds: Int, atMilliseconds: Int) {
        (self.master, self.bytes, self.sinceMilliseconds, self.atMilliseconds) = (master, bytes, sinceMilliseconds, atMilliseconds)
    }

    package var text: String {
        "acknowledged writes were lost: \(master) lacks at least \(bytes) bytes of them, from \(DurationText.text(atMilliseconds - sinceMilliseconds)) before it took over"
    }
}

/// The losses of one pool since the start.
package struct WriteLosses: Sendable {
    private static let keptMax = 5

    package private(set) var (count, bytes) = (0, 0)
    /// Oldest first.
    package private(set) var last: [WriteLoss] = []

    package init() {}

    package mutating func add(_ loss: WriteLoss) {
        (count, bytes) = (count + 1, bytes &+ loss.bytes)
        last = last.suffix(Self.keptMax - 1) + [loss]
    }
}

/// How the writes to one master are confirmed.
package struct WriteFacts: Sendable {
    /// A replica that acknowledges nothing, and cannot be left out because it may have been promoted.
    package struct Laggard: Sendable {
        package let address: String
        package let callsItselfMaster: Bool

        package init(_ address: String, callsItselfMaster: Bool) {
            self.address = address
            self.callsItselfMaster = callsItselfMaster
        }
    }

    package let master: String
    package let replicasInStep: [String]
    package let concerns: [WriteConcern]
    package let laggards: [Laggard]
    private let refusesWithoutReplica: Bool
    /// Whether a replica in step can be promoted.
    private let hasSuccessor: Bool

    package init(
        master: String, replicasInStep: [String], concerns: [WriteConcern], refusesWithoutReplica: Bool = false,
        hasSuccessor: Bool = true, laggards: [Laggard] = []
    ) {
        self.laggards = laggards.sorted { $0.address < $1.address }
        (self.refusesWithoutReplica, self.hasSuccessor) = (refusesWithoutReplica, hasSuccessor)
        (self.master, self.replicasInStep, self.concerns) = (master, replicasInStep, concerns)
    }

    /// Why no replica protects the writes; nil if one does.
    package var problem: String? {
        if replicasInStep.isEmpty { return "no replica of \(master) is in sync" }
        return hasSuccessor ? nil : "no replica of \(master) that can take over is in sync"
    }

    package var text: String {
        let bare = refusesWithoutReplica ? "wait for a replica, or are refused" : "are not protected"
        let state = replicasInStep.isEmpty ? bare : "wait for \(replicasInStep.joined(separator: ", "))"
        return (["writes to \(master) \(state)"] + concerns.map(\.text)).joined(separator: "; ")
    }
}
