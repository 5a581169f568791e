import EventLoop
import Servers

extension ServerFailure {
    init(_ error: IOError) {
        let kind: Kind =
            switch error.tlsFault {
            case .untrustedCertificate: .untrustedCertificate
            case .misnamedCertificate: .misnamedCertificate
            case .expiredCertificate: .expiredCertificate
            case .certificateRequired: .certificateRequired
            case .certificateRejected: .certificateRejected
            case .plainText: .plainText
            case .ended: .closed
            case nil where error.isRefusal: .refused
            case nil where error.isReset: .closed
            case nil where error.isAboutSilence: .timedOut
            case .cutShort, nil: .other
            }
        self.init(kind, error.description, isOrderly: error.tlsFault == .cutShort)
    }
}
