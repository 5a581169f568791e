import Bytes

/// Why Mastergate wants another master.
package enum FailoverCause: Sendable, Equatable {
    /// The master has closed a connection as only its own machine can.
    case processEnded
    /// The master says that it is shutting down.
    case shutdown
    /// An operator has asked for it.
    case planned
    /// The master lacks writes that these servers have.
    case rescue([Endpoint])

    /// Whether nobody has asked for the failover.
    var isSign: Bool { self == .processEnded || self == .shutdown }
    var isRescue: Bool { if case .rescue = self { true } else { false } }
}

/// A place in the stream of writes that a master sends to its replicas.
package struct StreamPosition: Sendable, Equatable {
    package let historyID: String
    package let offset: UInt64

    package init(historyID: String, offset: UInt64) {
        self.historyID = historyID
        self.offset = offset
    }
}
