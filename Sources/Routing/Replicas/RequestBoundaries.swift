import Bytes

/// Finds where requests end in valid bytes that may be cut anywhere. Unlike a `RequestScanner`, it needs no byte twice.
struct RequestBoundaries {
    /// The first byte of the line with a length that is being read; nil outside of such a line.
    private var marker: UInt8?
    private var length: UInt32 = 0
    private var argumentsLeft = 0
    /// What is left of an argument, with its line end.
    private var bytesLeft = 0

    var isBetweenRequests: Bool { marker == nil && argumentsLeft == 0 && bytesLeft == 0 }

    /// Returns the end of the request that begins or continues at `start`, or the end of `bytes` if that comes first.
    mutating func skipRequest(in bytes: Span<UInt8>, from start: Int) -> Int {
        var position = start
        while position < bytes.count {
            if bytesLeft > 0 {
                let count = min(bytesLeft, bytes.count - position)
                bytesLeft -= count
                position += count
            } else {
                read(bytes[position])
                position += 1
            }
            if isBetweenRequests { break }
        }
        return position
    }

    private mutating func read(_ byte: UInt8) {
        if marker == nil {
            marker = byte
            length = 0
        } else if ASCII.isDigit(byte) {
            length = length &* 10 &+ UInt32(byte - ASCII.zero)
        } else if byte == ASCII.lineFeed {
            lineEnded()
        }
    }

    private mutating func lineEnded() {
        switch marker.take() {
        case UInt8(ascii: "*"): argumentsLeft = Int(length)
        case UInt8(ascii: "$") where argumentsLeft > 0:
            argumentsLeft -= 1
            bytesLeft = Int(length) + 2
        default: argumentsLeft = 0
        }
    }
}
