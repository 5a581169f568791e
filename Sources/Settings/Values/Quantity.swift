import Bytes

/// A number with a unit, as used for durations (`250ms`, `1.5s`, `1m30s`) and sizes (`64kb`, `512Mi`).
///
/// Units may be in either case. No text can make these functions trap.
struct Quantity: Sendable {
    /// The names of each unit in lower case, with its factor, largest first. Values are printed with the first name.
    private let units: [(names: [String], factor: Int)]
    /// Units that are read, but never printed.
    private let otherUnits: [(names: [String], factor: Int)]
    /// The factor of the unit in which values are given.
    private let resolution: Int
    /// Whether it is a size, which needs no unit and has only one part.
    private let isSize: Bool

    /// Milliseconds. A number alone is refused, because it could mean seconds or milliseconds.
    static let duration = time(resolution: 1_000_000)
    /// Microseconds.
    static let shortDuration = time(resolution: 1000)

    private static func time(resolution: Int) -> Quantity {
        Quantity(
            units: [
                (["h", "hour", "hours"], 3_600_000_000_000), (["m", "min", "minute", "minutes"], 60_000_000_000),
                (["s", "sec", "second", "seconds"], 1_000_000_000), (["ms"], 1_000_000), (["us", "\u{B5}s", "\u{3BC}s"], 1000),
            ], otherUnits: [(["d", "day", "days"], 86_400_000_000_000), (["ns"], 1)], resolution: resolution, isSize: false)
    }

    /// Bytes. As in redis.conf, `kb` is 1024 and `k` is 1000; as in Kubernetes, `Ki` is 1024.
    static let size = Quantity(
        units: [(["gb", "gi", "gib"], 1 << 30), (["mb", "mi", "mib"], 1 << 20), (["kb", "ki", "kib"], 1 << 10), (["b"], 1)],
        otherUnits: [(["tb", "ti", "tib"], 1 << 40), (["t"], 1_000_000_000_000), (["g"], 1_000_000_000), (["m"], 1_000_000), (["k"], 1000)],
        resolution: 1, isSize: true)

    /// Returns the value of `text`; nil if it is invalid or too large for an `Int`. It is rounded up, because 0 often means no limit.
    func parse(_ text: String) -> Int? {
        if let number = DecimalNumber(text) { return isSize || number.whole == 0 ? number.whole : nil }
        var rest = text.utf8.map(ASCII.lowercased)[...]
        var total: Int128 = 0
        repeat {
            guard let number = DecimalNumber(from: &rest) else { return nil }
            let name = rest.drop(while: InputText.isBlank).prefix { $0 > UInt8(ascii: "9") }
            rest = rest[name.endIndex...].drop(while: InputText.isBlank)
            guard let unit = (units + otherUnits).first(where: { $0.names.contains(String(decoding: name, as: UTF8.self)) }),
                let part = number.times(unit.factor)
            else { return nil }
            total += Int128(part.value) + (part.isExact ? 0 : 1)
        } while !rest.isEmpty && !isSize
        return rest.isEmpty ? Int(exactly: (total + Int128(resolution) - 1) / Int128(resolution)) : nil
    }

    /// Returns the shortest text that ``parse(_:)`` converts back to `value`, using the largest unit that divides it.
    func text(_ value: Int) -> String {
        guard value != 0, let unit = units.first(where: { $0.factor >= resolution && value % ($0.factor / resolution) == 0 }) else { return "0" }
        return "\(value / (unit.factor / resolution))\(unit.names[0])"
    }
}
