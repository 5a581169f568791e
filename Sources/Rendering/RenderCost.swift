import Bytes

/// Estimates the maximum size of a rendered reply without rendering it, to check in advance whether there is enough memory.
public enum RenderCost {
    /// Returns the maximum size in bytes of `reply`, a complete reply, with this renderer. The response head is not included.
    public static func bytesMax(_ reply: Span<UInt8>, _ renderer: RenderFormat.Renderer) -> Int {
        let costs: [UInt8]
        switch renderer {
        case .json: costs = UTF8Scan.isValid(reply) ? json : binaryJSON
        case .xml: costs = xml
        case .raw, .text: return 256 + reply.count
        case .messagePack: return 256 + 2 * reply.count
        }
        var total = 0
        for index in 0..<reply.count { total &+= Int(costs[Int(reply[index])]) }
        // Strings may be in base64 in JSON.
        return 256 + (renderer == .json ? max(total, reply.count / 3 * 4) : total)
    }

    /// Control characters become `\\u0000`, quotes and backslashes are escaped. A null is longer than on the wire.
    private static let json = table { byte in
        switch byte {
        case ASCII.carriageReturn: 8
        case ASCII.lineFeed, UInt8(ascii: "\""), UInt8(ascii: "\\"): 2
        case ..<0x20, 0x7F: 6
        default: 1
        }
    }

    /// A byte that is no UTF-8 becomes `\\uDC80`.
    private static let binaryJSON: [UInt8] = table { $0 < 0x80 ? json[Int($0)] : 6 }

    /// Some characters become entities, and each element has tags, which are charged to the end of its line.
    private static let xml = table { byte in
        switch byte {
        case ASCII.carriageReturn: 64
        case ASCII.lineFeed, UInt8(ascii: "<"), UInt8(ascii: ">"), UInt8(ascii: "&"), UInt8(ascii: "\""), UInt8(ascii: "'"): 8
        case ..<0x20, 0x7F: 8
        case 0x80...: 4
        default: 2
        }
    }

    private static func table(_ cost: (UInt8) -> UInt8) -> [UInt8] { (0...255).map { cost(UInt8($0)) } }
}
