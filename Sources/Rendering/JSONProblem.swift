/// Why a client's JSON is not accepted.
public struct JSONProblem: Error, Sendable {
    /// Offset of the error in the text.
    public let offset: Int
    /// The problem, worded for the response.
    public let reason: StaticString

    package init(offset: Int, reason: StaticString) { (self.offset, self.reason) = (offset, reason) }
}
