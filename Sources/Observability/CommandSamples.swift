/// A sample of the commands that clients send. Each stands for as many commands as were passed over for it. Pure; each loop has one.
package struct CommandSamples: Sendable {
    package struct Count: Sendable, Equatable {
        package var name: String
        package var count = 0
        /// Of the samples whose reply was timed.
        package var timedCount = 0
        package var sumMicroseconds = 0
    }

    private static let namesMax = 64

    private var byName = [String: Count](minimumCapacity: namesMax)
    private var sampleCount = 0
    /// The keys of the reads among them.
    package private(set) var keys = KeySamples()

    package init() {}

    /// The commands, most frequent first.
    package var counts: [Count] { byName.values.sorted { ($1.count, $0.name) < ($0.count, $1.name) } }

    /// - Parameter readKey: its key, if it reads that and does nothing else.
    package mutating func note(_ name: String, readKey: String? = nil, weight: Int = 1) {
        if let readKey { keys.note(readKey, weight: weight) }
        if byName.count < Self.namesMax || byName[name] != nil { byName[name, default: Count(name: name)].count += weight }
        sampleCount += 1
        guard sampleCount >= KeySamples.samplesMax else { return }
        sampleCount /= 2
        byName = byName.compactMapValues { old in
            old.count < 2
                ? nil : Count(name: old.name, count: old.count / 2, timedCount: old.timedCount / 2, sumMicroseconds: old.sumMicroseconds / 2)
        }
    }

    package mutating func answered(_ name: String, microseconds: Int) {
        guard let index = byName.index(forKey: name) else { return }
        byName.values[index].timedCount += 1
        byName.values[index].sumMicroseconds += microseconds
    }

    package mutating func add(_ other: CommandSamples) {
        byName.merge(other.byName) {
            Count(
                name: $0.name, count: $0.count + $1.count, timedCount: $0.timedCount + $1.timedCount,
                sumMicroseconds: $0.sumMicroseconds + $1.sumMicroseconds)
        }
        keys.add(other.keys)
    }
}
