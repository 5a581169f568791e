extension Span<UInt8> {
    public func begins(with prefix: StaticString) -> Bool {
        count >= prefix.utf8CodeUnitCount && extracting(first: prefix.utf8CodeUnitCount).spells(prefix)
    }

    /// Returns whether these are the bytes of `other`. Not constant-time, so not for secrets.
    public func isEqual(to other: Span<UInt8>) -> Bool {
        guard count == other.count else { return false }
        return withUnsafeBytes { left in
            other.withUnsafeBytes { right in
                guard left.count >= 8 else { return left.elementsEqual(right) }
                func isSame(at offset: Int) -> Bool {
                    left.loadUnaligned(fromByteOffset: offset, as: UInt64.self) == right.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
                }
                // The last eight bytes may overlap the previous ones.
                let last = left.count &- 8
                var index = 0
                while index < last, isSame(at: index) { index &+= 8 }
                return index >= last && isSame(at: last)
            }
        }
    }

    /// Returns whether these bytes are exactly those of `word`.
    @inlinable @inline(__always) public func spells(_ word: StaticString) -> Bool {
        guard count == word.utf8CodeUnitCount else { return false }
        let expected = UnsafeBufferPointer(start: word.utf8Start, count: word.utf8CodeUnitCount)
        for index in 0..<count where self[index] != expected[index] { return false }
        return true
    }

    /// Calls `body` with each part between separators, including the empty ones.
    @inlinable public func forEachPart(separatedBy separator: UInt8, _ body: (Span<UInt8>) -> Void) {
        var start: Int = 0
        while start <= count {
            let end: Int = ByteSearch.firstIndex(of: separator, in: self, from: start) ?? count
            body(extracting(start..<end))
            start = end + 1
        }
    }
}
