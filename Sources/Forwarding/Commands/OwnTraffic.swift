/// The addresses from which the proxy sends its own commands, so that clients' MONITOR does not show them.
public struct OwnTraffic: Sendable {
    /// What has been hidden from one monitor so far.
    public struct View: Sendable {
        fileprivate var hidden: [Int: Int] = [:]
        /// The last source before the monitor started. It may have missed some commands of that one and earlier ones.
        fileprivate let missed: Int
    }

    private struct Source {
        let number: Int
        var address: [UInt8]
        /// How many of its commands are the proxy's own; nil for all of them.
        var count: Int?
        var until: Int
    }

    private static let countMax = 128
    /// The longest time that a link takes to settle.
    private static let settlingMilliseconds = 5000

    private var sources: [Source] = []
    private var lastNumber = 0

    public init() {}

    /// Hides all of the proxy's questions to the server from `address`, until `end` in monotonic milliseconds. Their words are
    /// checked as well, because the port may be somebody else's by then.
    public mutating func hide(from address: [UInt8], until end: Int = .max) { replace(address, count: nil, until: end) }

    /// Does the same for a connection that only probes the server, and then ends.
    public mutating func hideProbe(from address: [UInt8], now: Int) { hide(from: address, until: now + Self.settlingMilliseconds) }

    /// Hides the `count` commands from `address` that set up a link. Counting them is not enough: the monitor may have received
    /// some before this call, and refused ones are not shown at all.
    public mutating func hideSetup(from address: [UInt8], count: Int, now: Int) {
        replace(address, count: count, until: now + Self.settlingMilliseconds)
    }

    private mutating func replace(_ address: [UInt8], count: Int?, until: Int) {
        sources.removeAll { $0.address == address }
        // Sources without an end, like the watch, are kept.
        if sources.count >= Self.countMax { sources.remove(at: sources.firstIndex { $0.until < .max } ?? 0) }
        lastNumber += 1
        sources.append(Source(number: lastNumber, address: address, count: count, until: until))
    }

    /// Returns the view of a monitor that starts now.
    public func view() -> View { View(missed: lastNumber) }

    /// Returns whether `line` of MONITOR, or its beginning, shows the proxy's own command. Call it once for each line sent to the
    /// monitor with this view.
    public func isShown(by line: Span<UInt8>, now: Int, in view: inout View) -> Bool {
        if MonitorLine.showsOwnCommand(line) { return true }
        let sender = MonitorLine.sender(of: line)
        guard !sender.isEmpty else { return false }
        // AUTH is not counted, because not every server shows it.
        if MonitorLine.showsLogin(line) { return sources.contains { $0.address == sender && now < $0.until } }
        for source in sources where source.address == sender {
            guard let count = source.count else {
                if now < source.until, MonitorLine.mayPrepare(line) { return true }
                continue
            }
            let hidden = view.hidden[source.number, default: 0]
            // Redis runs the commands that set up a link in one go, so a monitor sees all of them or none.
            guard source.number > view.missed || hidden > 0 || MonitorLine.beginsSettling(line) else { continue }
            guard hidden < count, now < source.until, MonitorLine.mayPrepare(line) else { continue }
            if view.hidden.count >= Self.countMax { view.hidden = view.hidden.filter { number, _ in sources.contains { $0.number == number } } }
            view.hidden[source.number] = hidden + 1
            return true
        }
        return false
    }
}
