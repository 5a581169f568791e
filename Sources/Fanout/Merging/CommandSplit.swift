import RESP
import Routing

/// Divides a command with many keys into one command for each slot.
struct CommandSplit {
    struct Part {
        let slot: Int
        /// Positions of its keys among all keys.
        fileprivate(set) var keyPlaces: [Int]
        /// The whole command, and the number of arguments that belong to each key.
        fileprivate let whole: [[UInt8]]
        fileprivate let step: Int

        var request: [UInt8] {
            let arguments: [[UInt8]] = keyPlaces.flatMap { (place: Int) in whole.dropFirst(1 + place * step).prefix(step) }
            return CommandWriter.encode([whole[0]] + arguments)
        }
    }

    private(set) var parts: [Part] = []

    /// - Parameters:
    ///   - arguments: the whole command. Each key must have all its arguments.
    ///   - step: number of arguments that belong to each key, itself included.
    ///   - slot: returns the slot of a key.
    init(_ arguments: [[UInt8]], step: Int, slot slotOf: (Span<UInt8>) -> Int = HashSlot.of) {
        var places: [Int: Int] = [:]
        for (place, start) in stride(from: 1, to: arguments.count, by: step).enumerated() {
            let key = arguments[start]
            let slot = slotOf(key.span)
            if let index = places[slot] {
                parts[index].keyPlaces.append(place)
            } else {
                places[slot] = parts.count
                parts.append(Part(slot: slot, keyPlaces: [place], whole: arguments, step: step))
            }
        }
    }
}
