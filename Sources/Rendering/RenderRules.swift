/// Options for the rendering of replies, apart from the format.
public struct RenderRules: Equatable, Sendable {
    /// Whether replies match Webdis's to the byte, wherever Webdis's output is intentional.
    ///
    /// These are all the differences:
    ///
    /// | format | ours | Webdis's |
    /// |---|---|---|
    /// | `.xml` | a document with types, ``XMLRenderer`` | text, like the other text formats: ``RenderFormat/renderer(_:)`` |
    /// | text, a nil element | an empty place | neither text nor separator: `MGET a none b` with `,` is `1,2` |
    /// | JSON, bytes that are no UTF-8 | escapes: ``JSONText`` | U+FFFD |
    /// | JSON, an error within an aggregate | `[false,"ERR …"]` | `null` |
    /// | MessagePack, an error within an aggregate | `[false,"ERR …"]` | nil |
    /// | `.raw`, the protocol | the upstream's | RESP2, the only one that Webdis's clients know |
    /// | `.raw`, an integer in a flat array | `:5` | a bulk string, `$1 5`: ``WebdisRaw`` |
    ///
    /// Webdis's bugs are not reproduced for anybody (64-bit integers cut, elements lost or nil, text cut at NUL or dropped for
    /// not being UTF-8, INFO's headings joined to keys, maps announced with wrong counts).
    public var isWebdis: Bool

    /// Whether all strings of a reply, values and keys alike, are in base64 in JSON, so that binary data is preserved.
    ///
    /// Statuses, errors and numbers are not encoded, nor are names that are not part of the reply: the command's name and those
    /// of special layouts (`id`, `msg`, …). The other formats preserve binary data anyway and ignore this option.
    public var isBase64: Bool

    public init(isWebdis: Bool = false, isBase64: Bool = false) {
        self.isWebdis = isWebdis
        self.isBase64 = isBase64
    }
}
