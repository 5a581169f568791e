/// Writes bytes in sequence into memory that the caller has made large enough.
public struct RawWriter {
    /// Where the next byte goes.
    public var next: UnsafeMutableRawPointer

    @inlinable @inline(__always) public init(_ start: UnsafeMutableRawPointer) { next = start }

    @inlinable @inline(__always) public mutating func write(_ byte: UInt8) {
        next.storeBytes(of: byte, as: UInt8.self)
        next += 1
    }

    @inlinable @inline(__always) public mutating func write(_ bytes: UnsafeRawBufferPointer) {
        guard let source = bytes.baseAddress else { return }
        // For a name or a key, the call of memmove costs more than the copy.
        if bytes.count > 32 || bytes.count < 2 {
            next.copyMemory(from: source, byteCount: bytes.count)
        } else if bytes.count < 4 {
            copy(source, bytes.count, inTwo: UInt16.self)
        } else if bytes.count < 8 {
            copy(source, bytes.count, inTwo: UInt32.self)
        } else if bytes.count < 16 {
            copy(source, bytes.count, inTwo: UInt64.self)
        } else {
            copy(source, bytes.count, inTwo: SIMD16<UInt8>.self)
        }
        next += bytes.count
    }

    /// Copies the first word and the last one, which may overlap.
    @inlinable @inline(__always) func copy<Word: BitwiseCopyable>(_ source: UnsafeRawPointer, _ count: Int, inTwo word: Word.Type) {
        let offset = count &- MemoryLayout<Word>.size
        let (first, last) = (source.loadUnaligned(as: word), source.loadUnaligned(fromByteOffset: offset, as: word))
        next.storeBytes(of: first, as: word)
        next.storeBytes(of: last, toByteOffset: offset, as: word)
    }

    @inlinable @inline(__always) public mutating func write(_ bytes: Span<UInt8>) { bytes.withUnsafeBytes { write($0) } }

    @inlinable @inline(__always) public mutating func write(_ text: StaticString) {
        write(UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    @inlinable @inline(__always) public mutating func writeLineEnd() {
        next.storeBytes(of: UInt16(0x0A0D).littleEndian, as: UInt16.self)
        next += 2
    }

    @inlinable @inline(__always) public mutating func write(utf8 scalar: Unicode.Scalar) {
        guard !scalar.isASCII else { return write(UInt8(truncatingIfNeeded: scalar.value)) }
        for byte in UTF8.encode(scalar) ?? UTF8.encodedReplacementCharacter { write(byte) }
    }

    /// Writes the decoded `text`, as ``PercentDecoding/append(_:plusIsSpace:to:)`` does. It is never longer than `text`.
    public mutating func write(percentDecoded text: Span<UInt8>, plusIsSpace: Bool) {
        var index = 0
        while index < text.count {
            let (byte, width) = PercentDecoding.byte(at: index, in: text, plusIsSpace: plusIsSpace)
            write(byte)
            index &+= width
        }
    }

    /// Writes `value`, which must not be negative, in ``Decimal/digitCount(_:)`` decimal digits.
    @inlinable @inline(__always) public mutating func write(decimal value: Int) {
        // Most lengths have one digit or two.
        guard value < 100 else { return write(longDecimal: value) }
        let small = UInt8(truncatingIfNeeded: value)
        guard small >= 10 else { return write(0x30 &+ small) }
        write(0x30 &+ small / 10)
        write(0x30 &+ small % 10)
    }

    @usableFromInline mutating func write(longDecimal value: Int) {
        var rest = UInt(bitPattern: value)
        let count = Decimal.digitCount(value)
        var place = count
        while place > 0 {
            place &-= 1
            next.storeBytes(of: UInt8(truncatingIfNeeded: 0x30 &+ rest % 10), toByteOffset: place, as: UInt8.self)
            rest /= 10
        }
        next += count
    }
}
