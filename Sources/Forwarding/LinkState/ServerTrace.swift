/// What is known of the process behind a link.
public struct ServerTrace: Sendable {
    let address: String
    /// Its run id; nil if it has told none.
    var process: String?
    /// The link's id there; nil if it has told none.
    let linkID: Int?
    /// From the opening of the link until now, in monotonic milliseconds.
    let lifetime: ClosedRange<Int>

    public init(address: String, process: String?, linkID: Int?, lifetime: ClosedRange<Int>) {
        self.address = address
        self.process = process
        self.linkID = linkID
        self.lifetime = lifetime
    }

    static func runID(inInformation text: String) -> String? {
        text.split(whereSeparator: \.isNewline).first { $0.hasPrefix("run_id:") && $0.utf8.count > 7 }.map { String($0.dropFirst(7)) }
    }

    /// Returns whether something shows that the lost link of `former` has led to another process.
    public func isOtherProcess(than former: ServerTrace) -> Bool {
        // A process numbers its connections upwards, but a spare link can be older than the lost one, also within one tick of the clock.
        let isYounger: Bool = lifetime.lowerBound > former.lifetime.upperBound
        if isYounger, let linkID, let formerID = former.linkID, linkID <= formerID { return true }
        guard let process, let formerProcess = former.process else { return address != former.address }
        return process != formerProcess
    }
}
