/// The last times that a server in use denied being a master.
///
/// Scripts can return such errors as well. So if a server has denied it five times within a second, and was confirmed as a master
/// each time, further denials are passed on like any other error.
struct DoubtLimit {
    private var times: [Int] = []
    private static let countMax = 5
    private static let milliseconds = 1000

    func allowsDoubt(now: Int) -> Bool { times.count < Self.countMax || now - times[0] > Self.milliseconds }

    mutating func note(now: Int) {
        times.append(now)
        if times.count > Self.countMax { times.removeFirst() }
    }
}
