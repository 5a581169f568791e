import Bytes
import Rendering

/// A prepared response head, up to the length of the body, for ordinary requests: HTTP/1.1, keep-alive, and nothing special.
struct ResponseHeadTemplate: Sendable {
    private(set) var bytes: [UInt8] = []
    /// The range of the ETag line, which still lacks the tag; empty if there is none.
    private(set) var tagField = 0..<0
    /// Where the fields of a response from memory are put in.
    private(set) var agePlace = 0

    init(_ format: RenderFormat, _ fields: ResponseFields, isRead: Bool, hasTag: Bool) {
        var framing = ResponseFraming()
        framing.keepAlive = true
        fields.appendStart(200, framing, isRead ? .whenAsked : .nothing, varies: format.isCompressible, to: &bytes)
        agePlace = bytes.count
        bytes.append("Content-Type: " as StaticString)
        bytes.append(format.contentType(isWebdis: fields.isWebdis))
        bytes.append("\r\n" as StaticString)
        let start = bytes.count
        if hasTag { bytes.append("ETag: \"00000000000000000000000000000000\"\r\n" as StaticString) }
        tagField = start..<bytes.count
        framing.appendConnection(isWebdis: fields.isWebdis, to: &bytes)
    }

    /// Returns the templates for all formats: for each, first the one for writes and then the one for reads.
    static func all(_ fields: ResponseFields, hasTag: Bool) -> [ResponseHeadTemplate] {
        RenderFormat.allCases.flatMap { format in [false, true].map { ResponseHeadTemplate(format, fields, isRead: $0, hasTag: hasTag) } }
    }

    /// Returns the position of the template for `shown` in ``all(_:hasTag:)``.
    @inline(__always) static func place(_ shown: borrowing ReplyPresentation) -> Int {
        Int(shown.format.rawValue) &<< 1 | (shown.framing.isRead ? 1 : 0)
    }
}
