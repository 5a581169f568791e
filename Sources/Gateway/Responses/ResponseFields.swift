import Bytes
import HTTP1
import Rendering

/// The first fields of every response: the server, the pages that may read it, and what caches may do.
struct ResponseFields: Sendable {
    let isWebdis: Bool
    let origins: OriginRules
    /// Whether bodies are compressed for clients that ask for it.
    let mayCompress: Bool

    /// The fields of every Webdis response, in Webdis's order.
    private static let webdisFields: StaticString = """
        Server: Webdis\r
        Allow: GET,POST,PUT,OPTIONS\r
        Access-Control-Allow-Methods: GET,POST,PUT,OPTIONS\r
        Access-Control-Allow-Origin: *\r
        Access-Control-Allow-Headers: X-Requested-With, Content-Type, Authorization\r

        """

    private static let ownFields: StaticString = "Server: Mastergate\r\nX-Content-Type-Options: nosniff\r\n"

    /// The fields that scripts may read besides those that are always readable.
    private static let exposedFields: StaticString = """
        Access-Control-Expose-Headers: Age, ETag, Retry-After, X-Mastergate-Cache, X-Mastergate-Encoding, Content-Disposition, Content-Encoding, Content-Range, Upstash-Sync-Token\r

        """

    enum Caching: Sendable {
        /// Store nothing: for commands that write, and for anything that is not a reply.
        case nothing
        /// Store it, but revalidate it by its ETag before each use.
        case whenAsked
        /// Store it for this many seconds. A shared cache may do so only if all clients get the same response.
        case seconds(Int, isPrivate: Bool)
    }

    /// Whether every response depends on the origin of the requesting page.
    var dependsOnOrigin: Bool { !isWebdis && !origins.allowsAll && !origins.isEmpty }

    /// Returns whether a body of this size might be compressed for other clients while the head does not yet say so.
    @inline(__always) func varies(_ bodyCount: Int, _ format: RenderFormat, _ rules: borrowing GatewayRules) -> Bool {
        mayCompress && bodyCount >= rules.compressionBytesMin && !isWebdis && format.isCompressible && !dependsOnOrigin
    }

    /// Appends the status line and the fields.
    ///
    /// - Parameter varies: whether the body might be compressed for other clients.
    func appendStart(
        _ status: Int, _ framing: ResponseFraming, _ caching: Caching = .nothing, varies: Bool = false, page: StoredPage = .none,
        to output: inout [UInt8]
    ) {
        ResponseHead.appendStatusLine(status, framing.version, to: &output)
        guard !isWebdis else { return output.append(Self.webdisFields) }
        output.append(Self.ownFields)
        ResponseHead.appendField("Content-Security-Policy", page.policy, to: &output)
        let isEmbedded: Bool = framing.originNumber == OriginRules.embeddingNumber
        if origins.allowsAll {
            output.append("Access-Control-Allow-Origin: *\r\nAccess-Control-Expose-Headers: *\r\n" as StaticString)
        } else if let origin = origins.name(framing.originNumber) {
            ResponseHead.appendField("Access-Control-Allow-Origin", untrusted: origin.span, to: &output)
            output.append(Self.exposedFields)
        } else {
            ResponseHead.appendField("Cross-Origin-Resource-Policy", isEmbedded ? "cross-origin" : "same-origin", to: &output)
        }
        // Use a single field, because some caches only look at the last one.
        if dependsOnOrigin {
            output.append(isEmbedded ? "Vary: Origin, Referer" : "Vary: Origin" as StaticString)
            output.append(varies && mayCompress ? ", Accept-Encoding\r\n" : "\r\n" as StaticString)
        }
        Self.append(caching, to: &output)
        guard let age = framing.age else { return }
        output.append(Self.beforeAge)
        Decimal.append(Int(age), to: &output)
        output.append("\r\n" as StaticString)
    }

    /// The fields of a response from memory, up to its age.
    static let beforeAge: StaticString = "X-Mastergate-Cache: hit\r\nAge: "

    private static func append(_ caching: Caching, to output: inout [UInt8]) {
        switch caching {
        case .nothing: output.append("Cache-Control: no-store\r\n" as StaticString)
        case .whenAsked: output.append("Cache-Control: no-cache\r\n" as StaticString)
        case .seconds(let seconds, let isPrivate):
            output.append(isPrivate ? "Cache-Control: private, max-age=" : "Cache-Control: max-age=" as StaticString)
            Decimal.append(seconds, to: &output)
            output.append("\r\n" as StaticString)
        }
    }
}
