/// A large request, which would hold up the loop if it were copied to its link at once.
struct RequestSlices {
    static let sliceBytes: Int = 512 << 10

    let bytes: [UInt8]
    private var takenCount = 0

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    var bytesLeft: Int { bytes.count - takenCount }

    /// Returns nil after the last slice.
    mutating func next() -> ArraySlice<UInt8>? {
        let slice: ArraySlice<UInt8> = bytes[takenCount...].prefix(Self.sliceBytes)
        takenCount = slice.endIndex
        return slice.isEmpty ? nil : slice
    }
}
