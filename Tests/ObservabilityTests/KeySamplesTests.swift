import Testing

@testable import Observability

@Suite("Keys that are read most")
struct KeySamplesTests {
    @Test("they are found among any number of others, and shown without what may name a person")
    func frequentKeys() {
        var samples = CommandSamples()
        for number in 0..<40_000 {
            samples.note("GET", readKey: number % 10 < 3 ? "config:site" : number % 10 == 3 ? "session:4711" : "other:\(number)")
        }
        #expect(samples.keys.frequent.map(\.text) == ["config:site", "session:…"])
        #expect((25...30).contains(samples.keys.frequent.first?.percent ?? 0))
    }

    @Test("few reads, and writes, say nothing")
    func fewReads() {
        var samples = CommandSamples()
        for _ in 0..<(KeySamples.samplesMin - 1) { samples.note("GET", readKey: "a") }
        for _ in 0..<1000 { samples.note("SET") }
        #expect(samples.keys.frequent.isEmpty)
    }

    @Test("two keys that are read equally often get equal shares, one in fast pipelines and one slowly", arguments: 1...8 as ClosedRange<UInt64>)
    func fairShares(seed: UInt64) {
        var (samples, clock, now, sampleCount) = (CommandSamples(), SampleClock(seed: seed), 0, 0)
        func send(_ key: String, count: Int, milliseconds: Int) {
            now += milliseconds
            clock.timePassed(now: now)
            guard clock.isDue(among: count) else { return }
            for sample in clock.take(of: count, now: now) {
                samples.note("GET", readKey: key, weight: sample.weight)
                sampleCount += 1
            }
        }
        for _ in 0..<1000 { send("fast", count: 100, milliseconds: 1) }
        for _ in 0..<10_000 { send("slow", count: 10, milliseconds: 2) }
        #expect(samples.keys.frequent.count == 2 && samples.keys.frequent.allSatisfy { (42...58).contains($0.percent) })
        #expect(sampleCount < 150 * now / 1000)
    }
}
