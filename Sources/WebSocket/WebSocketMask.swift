/// Unmasking of a client's payload (RFC 6455, section 5.3).
enum WebSocketMask {
    /// Appends `bytes` unmasked, eight at a time.
    ///
    /// - Parameter place: index of the mask's byte for the first byte, 0 to 3.
    static func append(_ bytes: Span<UInt8>, _ mask: UInt32, place: Int, to output: inout [UInt8]) {
        // An empty array's storage is shared by all threads and must not be written to.
        guard bytes.count > 0 else { return }
        // The mask rotated to start at the first byte, lowest byte first.
        let shift = UInt32(place & 3) * 8
        let turned = shift == 0 ? mask : mask >> shift | mask << (32 - shift)
        let wide = UInt64(turned) << 32 | UInt64(turned)
        bytes.withUnsafeBytes { source in
            output.append(addingCapacity: source.count) { target in
                target.withUnsafeMutableBufferPointer { buffer, count in
                    guard let base = buffer.baseAddress else { return }
                    let start = UnsafeMutableRawPointer(base + count)
                    var index = 0
                    while source.count &- index >= 8 {
                        let word = UInt64(littleEndian: source.loadUnaligned(fromByteOffset: index, as: UInt64.self))
                        start.storeBytes(of: (word ^ wide).littleEndian, toByteOffset: index, as: UInt64.self)
                        index &+= 8
                    }
                    while index < source.count {
                        start.storeBytes(
                            of: source[index] ^ UInt8(truncatingIfNeeded: wide >> UInt64((index & 7) * 8)), toByteOffset: index, as: UInt8.self)
                        index &+= 1
                    }
                    count &+= source.count
                }
            }
        }
    }
}
