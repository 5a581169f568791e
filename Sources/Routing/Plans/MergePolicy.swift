/// How the replies of several servers to one command become one. `ReplyMerge` of the module Cluster applies each.
public enum MergePolicy: Sendable, Equatable {
    /// The first error, otherwise the first reply.
    case succeeded
    /// The first success, otherwise the first error.
    case oneSucceeded
    case sum, least
    /// Element by element, whether all are true.
    case everywhere
    /// One value for each key, in the order of the keys.
    case values
    /// One array of all elements.
    case joined
    /// Any reply that is not null.
    case any
    /// Pairs of a name and a number: the numbers are added.
    case pairs
    case information, role, slowLog, slowLogLength, byTime, histograms, latestEvents, memory
}
