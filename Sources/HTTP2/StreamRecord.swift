import Bytes

/// The state of an open stream.
final class StreamRecord {
    var hasRequestEnded: Bool
    /// Whether the final response head was submitted.
    var hasHead = false
    /// Body bytes that wait for the client to open a window.
    var output = ByteBuffer()
    /// Whether ``output`` holds the end of the response.
    var isOutputWhole = false
    /// Whether the response breaks off after ``output``.
    var isCutShort = false
    /// Whether nghttp2 was told that there is no output at present.
    var isDeferred = false
    /// Whether bytes were offered for which there was no room.
    var wantsRoom = false

    init(hasRequestEnded: Bool) { self.hasRequestEnded = hasRequestEnded }
}
