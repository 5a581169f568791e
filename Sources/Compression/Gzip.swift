import CLibdeflate
import CZlib

/// The gzip coding of HTTP (RFC 9110, section 8.4.1.3). libdeflate is quicker but cannot continue a stream, so zlib takes a body in parts.
package enum Gzip {
    /// Favours speed over size, because a body is sent only once.
    private static let level: Int32 = 1

    /// Returns the compressed `bytes`; nil if they would not be shorter, or there is not enough memory.
    package static func compress(_ bytes: UnsafeRawBufferPointer) -> [UInt8]? {
        guard !bytes.isEmpty, !ByteVariety.isRandom(bytes), let compressor = libdeflate_alloc_compressor(level) else { return nil }
        defer { libdeflate_free_compressor(compressor) }
        // A result that does not fit is not shorter.
        let compressed = [UInt8](unsafeUninitializedCapacity: bytes.count) { output, count in
            count = libdeflate_gzip_compress(compressor, bytes.baseAddress, bytes.count, output.baseAddress, bytes.count)
        }
        return compressed.isEmpty ? nil : compressed
    }

    /// The head of a gzip member without a name or a time (RFC 1952, section 2.3).
    private static let head: [UInt8] = [0x1F, 0x8B, 8, 0, 0, 0, 0, 0, 0, 3]
    /// An empty last block (RFC 1951, section 3.2.3).
    private static let lastBlock: [UInt8] = [3, 0]
    private static let storedBytesMax = 0xFFFF

    /// Returns the next part of a body that is sent in parts. Each part is compressed by itself, so that zlib holds no memory in between.
    ///
    /// - Parameters:
    ///   - part: empty for the end of the body.
    ///   - sum: that of the earlier parts; nil before the first.
    package static func compress(part: [UInt8], _ sum: inout (checksum: UInt32, byteCount: Int)?) -> [UInt8] {
        let beginning: [UInt8] = sum == nil ? head : []
        let (checksum, byteCount) = sum ?? (0, 0)
        guard !part.isEmpty else {
            return beginning + lastBlock + littleEndian(checksum) + littleEndian(UInt32(truncatingIfNeeded: byteCount))
        }
        sum = (UInt32(truncatingIfNeeded: crc32_z(uLong(checksum), part, part.count)), byteCount + part.count)
        return beginning + (deflated(part) ?? stored(part))
    }

    /// Returns blocks that end at a whole byte, so that others can follow; nil if they would not be shorter or there is not enough memory.
    private static func deflated(_ part: [UInt8]) -> [UInt8]? {
        var stream = z_stream()
        guard part.count <= Int(Int32.max), mg_deflate_init(&stream, level) == Z_OK else { return nil }
        defer { deflateEnd(&stream) }
        var isWhole = false
        let blocks = [UInt8](unsafeUninitializedCapacity: part.count) { output, count in
            stream.next_out = output.baseAddress
            stream.avail_out = UInt32(part.count)
            stream.avail_in = UInt32(part.count)
            part.withUnsafeBufferPointer { input in
                stream.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
                isWhole = deflate(&stream, Z_SYNC_FLUSH) == Z_OK && stream.avail_out > 0
            }
            count = part.count - Int(stream.avail_out)
        }
        return isWhole ? blocks : nil
    }

    /// Returns blocks without compression (RFC 1951, section 3.2.4).
    private static func stored(_ part: [UInt8]) -> [UInt8] {
        stride(from: 0, to: part.count, by: storedBytesMax).flatMap { start -> [UInt8] in
            let bytes: ArraySlice<UInt8> = part[start...].prefix(storedBytesMax)
            return [0] + littleEndian(UInt16(bytes.count)) + littleEndian(~UInt16(bytes.count)) + bytes
        }
    }

    private static func littleEndian(_ number: some FixedWidthInteger) -> [UInt8] { withUnsafeBytes(of: number.littleEndian) { Array($0) } }
}
