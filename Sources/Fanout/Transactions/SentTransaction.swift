import Forwarding

/// Requests that are sent in one write and get one answer: a transaction, which is sent again if a node ran nothing of it.
struct SentTransaction {
    var slot: Int
    let multi: [UInt8]
    /// With the client's names for keys.
    let commands: [UInt8]
    /// EXEC, or the DISCARD of a trial.
    let ending: [UInt8]
    /// Whether a node only queues one command, whose reply is the answer.
    var isTrial = false
    /// The place of the MULTI that a refusal of the trial aborts.
    var triedFor: Int?
    /// The keys that must not have changed.
    var watch: KeyWatch?
    /// Why a node refused a command of it.
    var refusal: [UInt8]?
    /// The hash slot that a node has named in a redirection. A node may find keys where the table has none.
    var namedSlot: Int?

    static func trial(of command: [UInt8], slot: Int, for multi: Int? = nil) -> Self {
        Self(slot: slot, multi: OwnCommand.encode("MULTI"), commands: command, ending: OwnCommand.encode("DISCARD"), isTrial: true, triedFor: multi)
    }
}
