import Bytes
import HTTP1

/// The conditions of a request (RFC 9110, section 13.1). A read is checked against the tag of its answer. Redis cannot check a write so, and a
/// write must not run without its condition.
enum Preconditions {
    static func apply(of head: RequestHead, in bytes: Span<UInt8>, to command: inout GatewayCommand) throws(GatewayAnswer) {
        guard command.onlyReads else {
            // A program may poll a script by GET with the tag of its last answer.
            let isRevalidation: Bool = command.presentation.framing.isConditional && !bytes.extracting(head.ifNoneMatch ?? 0..<0).spells("*")
            guard !head.hasPrecondition, isRevalidation else { throw .conditionOfWrite }
            return
        }
        var tags: [UInt8]?
        head.forEachField("if-match", in: bytes) { tags = (tags ?? []) + [UInt8](bytes.extracting($0)) }
        if let tags {
            command.presentation.setOption(\.ifMatch, tags)
        }
    }
}
