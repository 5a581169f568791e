import Bytes
import HTTP1
import Rendering

/// A prepared response head, up to the length of the body, for ordinary requests: see ``ResponseFraming/isUsual``.
struct ResponseHeadTemplate: Sendable {
    private(set) var bytes: [UInt8] = []
    /// The range of the ETag line, which still lacks the tag; empty if there is none.
    private(set) var tagField = 0..<0
    /// Where the fields of a response from memory are put in.
    private(set) var agePlace = 0

    init(_ format: RenderFormat, _ fields: ResponseFields, _ version: HTTPVersion, isRead: Bool, hasTag: Bool) {
        var framing = ResponseFraming()
        (framing.version, framing.keepAlive) = (version, version == .http11)
        fields.appendStart(200, framing, isRead ? .whenAsked : .nothing, varies: format.isCompressible, to: &bytes)
        agePlace = bytes.count
        ResponseHead.appendField("Content-Type", format.contentType(isWebdis: fields.isWebdis), to: &bytes)
        let start = bytes.count
        if hasTag { bytes.append("ETag: \"00000000000000000000000000000000\"\r\n" as StaticString) }
        tagField = start..<bytes.count
        framing.appendConnection(isWebdis: fields.isWebdis, to: &bytes)
    }

    /// Returns the templates for all formats: for each, those for writes and for reads in HTTP/1.1, then in HTTP/2.
    static func all(_ fields: ResponseFields, hasTag: Bool) -> [ResponseHeadTemplate] {
        RenderFormat.allCases.flatMap { format in
            (0..<4).map { ResponseHeadTemplate(format, fields, $0 < 2 ? .http11 : .http2, isRead: $0 & 1 == 1, hasTag: hasTag) }
        }
    }

    /// Returns the position of the template for `shown` in ``all(_:hasTag:)``.
    @inline(__always) static func place(_ shown: borrowing ReplyPresentation) -> Int {
        Int(shown.format.rawValue) &<< 2 | (shown.framing.keepAlive ? 0 : 2) | (shown.framing.isRead ? 1 : 0)
    }
}
