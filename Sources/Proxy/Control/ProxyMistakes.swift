import Access
import Diagnosis
import Logging

/// Remembers the mistakes of web servers that the loops have lately seen, and logs each when it begins.
struct ProxyMistakes {
    private static let memoryMilliseconds: Int = 300_000

    private var last: [ProxyMistake: (proxy: String, at: Int)] = [:]

    mutating func saw(_ mistake: ProxyMistake, of proxy: String, now: Int, _ log: Logger) {
        if recent(now: now)[mistake] == nil {
            log.warning("\(mistake.problem(of: proxy))", metadata: ["cure": "\(mistake.fix.text)"])
        }
        last[mistake] = (proxy, now)
    }

    func recent(now: Int) -> [ProxyMistake: String] { last.filter { now - $0.value.at < Self.memoryMilliseconds }.mapValues(\.proxy) }
}
