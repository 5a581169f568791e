/// How the replies of several servers to one command become one. `ReplyMerge` of the module Cluster describes and applies each.
public enum MergePolicy: Sendable, Equatable {
    case succeeded, oneSucceeded, sum, least, everywhere, values, joined, any, pairs
    case information, slowLog, slowLogLength, byTime, histograms, latestEvents, memory
}
