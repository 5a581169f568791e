/// Whether a worker's queue is so busy that its next pop is worth a ``PopTrial``. A trial that finds nothing wastes a round trip, so each
/// one doubles the number of jobs in a row that must have come at once.
public struct PopHistory: Equatable, Sendable {
    /// How much later than usual a job may come and still have been in the queue.
    public static let promptMilliseconds: Int = 10
    private static let requiredMin: Int = 8
    private static let requiredMax: Int = 1024
    /// So many jobs outweigh one wasted trial.
    private static let worthwhileCount: Int = 16

    private var promptCount: Int = 0
    private var requiredCount: Int = requiredMin

    public init() {}

    public var isQueueBusy: Bool { promptCount >= requiredCount }

    public mutating func popAnswered(withJobAtOnce: Bool) { promptCount = withJobAtOnce ? promptCount + 1 : 0 }

    public mutating func trialFoundNothing() {
        let haveTrialsPaid: Bool = promptCount >= requiredCount + Self.worthwhileCount
        requiredCount = haveTrialsPaid ? Self.requiredMin : min(2 * requiredCount, Self.requiredMax)
        promptCount = 0
    }
}
