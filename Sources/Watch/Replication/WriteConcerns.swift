import Bytes

/// What confirmed writes need at one master, and do not have.
struct WriteConcerns {
    /// How long a refused marker is remembered, and how long replicas may take to show up, in milliseconds.
    private static let (memoryMilliseconds, graceMilliseconds) = (15_000, 1000)

    private(set) var all: [String] = []
    /// Whether the watch may not call INFO.
    var isBlind = false
    private var markerRefusal: (error: String, at: Int)?
    /// When each concern was first seen, and whether it has been logged.
    private var seen: [String: (at: Int, isTold: Bool)] = [:]

    mutating func markerRefused(_ error: String, now: Int) {
        // The others pass by themselves.
        if error.hasPrefix("NOPERM") || error.hasPrefix("ERR") || error.hasPrefix("OOM") { markerRefusal = (String(error.prefix { $0 != " " }), now) }
    }

    /// Returns those that are to be logged now.
    mutating func update(_ rounds: ConfirmationRounds, majorVersion: Int, arbiter: any FailoverArbiter, now: Int) -> [String] {
        all = rounds.refusals.sorted { $0.key < $1.key }.map { "Redis refuses \($0.key) to the watch: \($0.value)" } + arbiter.concerns
        if isBlind { all.append("Redis refuses INFO to the watch, so losses are not seen and writes in flight end as -UNKNOWN") }
        if !isBlind, majorVersion < 7 { all.append("writes in flight end as -UNKNOWN before Redis 7") }
        if let markerRefusal, now - markerRefusal.at < Self.memoryMilliseconds {
            all.append("Redis refuses a marker key (\(markerRefusal.error)), so those writes in flight end as -UNKNOWN")
        }
        let barred = rounds.replicas.members.filter { !arbiter.mayPromote($0) }.map(\.description).sorted()
        if !barred.isEmpty, rounds.replicas.count - barred.count < 2 {
            let count = barred.count == rounds.replicas.count ? "no" : "only one"
            all.insert("\(count) replica in step can take over: replica-priority is 0 at \(barred.joined(separator: ", "))", at: 0)
        }
        if rounds.replicas.count < 2 { all.insert(rounds.replicas.count == 0 ? "no replica is in step" : "only one replica is in step", at: 0) }
        seen = Dictionary(all.map { ($0, seen[$0] ?? (now, false)) }) { first, _ in first }
        let due = all.filter { seen[$0].map { !$0.isTold && now - $0.at >= Self.graceMilliseconds } == true }
        for words in due { seen[words]?.isTold = true }
        return due
    }
}
