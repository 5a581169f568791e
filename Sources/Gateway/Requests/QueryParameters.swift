import Bytes

/// The query parameters for the presentation of a reply: `type`, `sep`, `filename`, `encoding`, and `jsonp` or `callback`.
///
/// As in Webdis, names are case-sensitive, the last of several equal names counts, and unknown names and parameters without `=`
/// are ignored. Values are stored as written, without percent-decoding. They are visible ASCII, like the whole request target.
struct QueryParameters {
    private(set) var type: Range<Int>?
    private(set) var separator: Range<Int>?
    private(set) var filename: Range<Int>?
    private(set) var callback: Range<Int>?
    /// `encoding=base64`
    private(set) var isBase64 = false

    init(_ query: Range<Int>, in bytes: Span<UInt8>) {
        var start = query.lowerBound
        while start < query.upperBound {
            let end = min(query.upperBound, ByteSearch.firstIndex(of: UInt8(ascii: "&"), in: bytes, from: start) ?? query.upperBound)
            let parameter = bytes.extracting(start..<end)
            if let equals = ByteSearch.firstIndex(of: UInt8(ascii: "="), in: parameter) {
                take(parameter.extracting(first: equals), (start + equals + 1)..<end, in: bytes)
            }
            start = end + 1
        }
    }

    private mutating func take(_ name: Span<UInt8>, _ value: Range<Int>, in bytes: Span<UInt8>) {
        if name.spells("type") {
            type = value.isEmpty ? nil : value
        } else if name.spells("sep") {
            separator = value
        } else if name.spells("filename") {
            filename = value
        } else if name.spells("encoding") {
            isBase64 = bytes.extracting(value).spells("base64")
        } else if name.spells("jsonp") || name.spells("callback") {
            callback = value
        }
    }
}
