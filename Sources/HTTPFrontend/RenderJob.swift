import Bytes
import Gateway
import Rendering
import Upstream

/// A response that was rendered on another thread.
final class RenderedAnswer {
    let bytes: [UInt8]
    /// The status of the response that these bytes begin; nil if they continue one.
    let status: Int?
    /// Whether the connection stays open afterwards.
    let keepsConnection: Bool
    /// Whether there was no memory to render it, so that there are no bytes.
    var isRefused: Bool { bytes.isEmpty }
    private var held = HeldBytes()

    init(_ bytes: [UInt8] = [], status: Int? = nil, keepsConnection: Bool = true) {
        self.bytes = bytes
        self.keepsConnection = keepsConnection
        self.status = status
        held.change(to: bytes.count)
    }
}

/// A reply to render on another thread. If it belongs to a batch, nothing else uses the batch's answer meanwhile.
struct RenderJob: ~Copyable {
    let reply: ByteBuffer
    let shown: ReplyPresentation
    let isFrame: Bool
    let rules: GatewayRules
    let memory: MemoryBounds

    /// Renders the reply, if there is memory for the longest possible result.
    consuming func run() -> RenderedAnswer { reply.withSpan { render($0) } }

    private func render(_ span: Span<UInt8>) -> RenderedAnswer {
        let most = RenderCost.bytesMax(span, shown.format.renderer)
        // A batch collects the rendered parts before they are sent.
        guard memory.mayHold(shown.batch == nil ? most : 2 * most) else { return RenderedAnswer() }
        if let batch = shown.batch { return Self.render(span, batch, rules) }
        var output: [UInt8] = []
        output.reserveCapacity(most)
        if isFrame {
            WebSocketAnswer.append(shown, reply: span, rules, to: &output)
            return RenderedAnswer(output, status: 200)
        }
        let status = GatewayResponse.append(shown, reply: span, rules, to: &output)
        return RenderedAnswer(output, status: status, keepsConnection: shown.framing.keepAlive)
    }

    /// Renders the reply to one command of a batch, and returns the part of the batch's answer that can be sent now.
    private static func render(_ reply: Span<UInt8>, _ batch: BatchAnswer, _ rules: GatewayRules) -> RenderedAnswer {
        var output: [UInt8] = []
        guard batch.add(reply) else {
            let begins = batch.appendPart(rules, to: &output)
            return RenderedAnswer(output, status: begins ? 200 : nil)
        }
        let begins = !batch.hasBegun
        let status = batch.append(rules, to: &output)
        let keepsConnection = begins ? batch.presentation.framing.keepAlive : batch.keepsConnection
        return RenderedAnswer(output, status: begins ? status : nil, keepsConnection: keepsConnection)
    }
}
