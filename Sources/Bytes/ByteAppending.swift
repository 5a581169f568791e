extension [UInt8] {
    /// Creates a copy of `bytes`.
    @inlinable public init(_ bytes: Span<UInt8>) {
        self = []
        append(bytes)
    }

    @inlinable public mutating func append(_ text: StaticString) {
        append(contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    @inlinable public mutating func append(utf8 text: String) { append(contentsOf: text.utf8) }

    @inlinable public mutating func append(_ bytes: Span<UInt8>) {
        bytes.withUnsafeBufferPointer { append(contentsOf: $0) }
    }

    /// Appends what `write` writes, which must be at most `countMax` bytes. It reserves at least one, as threads share empty arrays.
    @inlinable @inline(__always) public mutating func append<Failure>(atMost countMax: Int, _ write: (inout RawWriter) throws(Failure) -> Void)
        throws(Failure)
    {
        try append(addingCapacity: Swift.max(1, countMax)) { (target: inout OutputSpan<UInt8>) throws(Failure) in
            try target.withUnsafeMutableBufferPointer { (buffer, count) throws(Failure) in
                guard let base = buffer.baseAddress else { return }
                var writer: RawWriter = RawWriter(base + count)
                try write(&writer)
                count = writer.next - UnsafeMutableRawPointer(base)
            }
        }
    }

    /// Appends `bytes[range]`. The range must lie within the span.
    @inlinable public mutating func append(_ bytes: Span<UInt8>, in range: Range<Int>) {
        bytes.extracting(range).withUnsafeBufferPointer { append(contentsOf: $0) }
    }
}
