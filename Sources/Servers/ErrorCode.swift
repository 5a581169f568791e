import RESP

/// The first word of an error reply, as far as a decision depends on it.
package enum ErrorCode: String, Sendable {
    case generic = "ERR"
    case noPassword = "NOAUTH"
    case noPermission = "NOPERM"
    case loading = "LOADING"
    case busy = "BUSY"
    case cannotSave = "MISCONF"
    case outOfMemory = "OOM"
    case masterDown = "MASTERDOWN"
    case clusterDown = "CLUSTERDOWN"
    case tryAgain = "TRYAGAIN"

    package init?(error text: String) { self.init(rawValue: String(text.prefix { $0 != " " })) }

    /// Whether the server will go on refusing that command.
    package var isLasting: Bool { self == .generic || self == .noPassword || self == .noPermission }

    /// Whether the same command will work when the server has loaded, or has found its master or its cluster again.
    package var isPassing: Bool { [.loading, .busy, .masterDown, .clusterDown, .tryAgain].contains(self) }
}

extension ReplyValue {
    package var errorCode: ErrorCode? { errorText.flatMap { ErrorCode(error: $0) } }

    package var failure: ServerFailure? { errorText.map { ServerFailure(reply: $0) } }

    /// Whether the server will go on refusing that command.
    package var isWithheld: Bool { errorCode?.isLasting == true }
}
