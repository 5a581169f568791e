/// What is done for a request that has returned from a link. Whoever keeps its place among the client's requests carries it out.
public enum Recovery: Equatable {
    case send([UInt8], isRerun: Bool)
    case answer([UInt8])
    case fail(RequestFailure)

    /// - Parameter mayRerun: whether a request that may have caused the loss gets one more try.
    public init(_ verdict: ReturnedRequest, mayRerun: Bool) {
        self =
            switch verdict {
            case .resend(let request): .send(request, isRerun: false)
            case .rerun(let request): mayRerun ? .send(request, isRerun: true) : .fail(.unknown)
            case .reply(let reply): .answer(reply)
            case .unknown: .fail(.unknown)
            case .notExecuted: .fail(.cutShort)
            }
    }
}
