import RESP

/// Finds lost writes in the replies to INCR of one key: its value falls back by their number.
struct LostWrites {
    private var last = 0
    private(set) var count = 0

    mutating func note(_ reply: ReplyValue) {
        guard case .integer(let value) = reply else { return }
        count += max(0, last + 1 - Int(value))
        last = Int(value)
    }

    static func line(_ count: Int) -> String {
        "Lost: \(count) of the acknowledged writes.\(count > 0 ? " Try again with --writes-confirm replicas." : "")"
    }
}
