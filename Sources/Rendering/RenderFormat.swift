import Bytes

/// The formats of HTTP responses, chosen by the extension of a URL's last segment, as in Webdis.
public enum RenderFormat: UInt8, CaseIterable, Equatable, Sendable {
    case json, javaScript, raw, messagePack, plainText, html, xhtml, xml, png, jpg, jpeg, css, binary

    public enum Renderer: Equatable, Sendable { case json, raw, messagePack, text, xml }

    /// Returns the format whose extension is exactly `name`, without the dot; nil if there is none, so that the text is not an
    /// extension.
    public init?(extension name: Span<UInt8>) {
        guard name.count >= 2, name.count <= 5 else { return nil }
        for format in Self.allCases where name.spells(format.fileExtension) {
            self = format
            return
        }
        return nil
    }

    /// The extension without the dot. It is always lower-case: `.TXT` is part of the key.
    public var fileExtension: StaticString {
        switch self {
        case .json: "json"
        case .javaScript: "js"
        case .raw: "raw"
        case .messagePack: "msg"
        case .plainText: "txt"
        case .html: "html"
        case .xhtml: "xhtml"
        case .xml: "xml"
        case .png: "png"
        case .jpg: "jpg"
        case .jpeg: "jpeg"
        case .css: "css"
        case .binary: "bin"
        }
    }

    /// The value of `Content-Type` as in Webdis, without a charset.
    public var contentType: StaticString {
        switch self {
        case .json: "application/json"
        case .javaScript: "application/javascript"
        case .raw, .binary: "binary/octet-stream"
        case .messagePack: "application/x-msgpack"
        case .plainText: "text/plain"
        case .html: "text/html"
        case .xhtml: "application/xhtml+xml"
        case .xml: "text/xml"
        case .png: "image/png"
        case .jpg, .jpeg: "image/jpeg"
        case .css: "text/css"
        }
    }

    /// Returns the value of `Content-Type`. Our own dialect adds that text is UTF-8; XML states that itself.
    public func contentType(isWebdis: Bool) -> StaticString {
        switch self {
        case .javaScript where !isWebdis: "application/javascript; charset=utf-8"
        case .plainText where !isWebdis: "text/plain; charset=utf-8"
        case .html where !isWebdis: "text/html; charset=utf-8"
        case .css where !isWebdis: "text/css; charset=utf-8"
        default: contentType
        }
    }

    /// Whether the extension renders like another one, and differs only in the content type. Such extensions are those of files.
    public var isOnlyContentType: Bool { self == .javaScript || renderer == .text && self != .plainText }

    /// Whether compression is worthwhile. Images are already compressed.
    public var isCompressible: Bool { self != .png && self != .jpg && self != .jpeg }

    /// The renderer of this format in our own dialect.
    public var renderer: Renderer { renderer(RenderRules()) }

    /// Returns the renderer of this format under `rules`. For Webdis, XML is just another content type for text.
    public func renderer(_ rules: RenderRules) -> Renderer {
        switch self {
        case .json, .javaScript: .json
        case .raw: .raw
        case .messagePack: .messagePack
        case .xml: rules.isWebdis ? .text : .xml
        case .plainText, .html, .xhtml, .png, .jpg, .jpeg, .css, .binary: .text
        }
    }
}

/// The result of rendering a reply.
public enum RenderOutcome: Equatable, Sendable {
    case rendered
    /// Rendered, with U+FFFD in place of invalid UTF-8.
    case renderedWithReplacements
    /// Rendered, with the escapes `\uDC80` to `\uDCFF` for the bytes that are no UTF-8. Nothing is lost, but many parsers replace them.
    case renderedWithEscapes
    /// Rendered, but an element contains the separator.
    case renderedAmbiguously
    /// Nothing was appended: the reply is nil, which this format cannot express. The HTTP status is 404.
    case missing
    /// Nothing was appended: the bytes are not a complete reply, or are nested deeper than ``ReplyNesting/depthMax``.
    case unrenderable

    public var isRendered: Bool { self != .missing && self != .unrenderable }
}
