import Foundation
import TestSupport

/// The seeds of a random test. `STORMS=50` runs so many of them, from `STORM_FIRST` on, and `STORM_SEED=7` prints all that happens in one.
enum Seeds {
    /// Whether the tests run their own seeds, and each repeats exactly.
    static var areFixed: Bool {
        let environment = ProcessInfo.processInfo.environment
        return environment["SWIFT_DETERMINISTIC_HASHING"] == "1" && ["STORMS", "STORM_FIRST", "STORM_SEED"].allSatisfy { environment[$0] == nil }
    }

    static func range(count: UInt64) -> Range<UInt64> {
        let environment = ProcessInfo.processInfo.environment.compactMapValues { UInt64($0) }
        let first = environment["STORM_SEED"] ?? environment["STORM_FIRST"] ?? 0
        let usualCount: UInt64 = count >= 16 ? UInt64(Soak.quickShare(of: Int(count))) : count
        return first..<first + (environment["STORM_SEED"] == nil ? environment["STORMS"] ?? usualCount : 1)
    }
}
