/// Stands for a request that the proxy answers itself. It needs the same right, and leaves its link as it is.
public struct RightsQuestion: Hashable {
    public private(set) var words: [String]
    /// The database that the link must have.
    public private(set) var database = 0
    /// Whether it is CLIENT SETINFO, which older servers do not know.
    public let isAboutLibrary: Bool

    /// The same question for a link that stays in database 0.
    public var inFirstDatabase: RightsQuestion {
        var question = self
        if exchange(&question.database, with: 0) != 0 { question.words = ["SELECT", "0"] }
        return question
    }

    /// Returns nil if a server gets the request, or if every user may send it.
    init?(_ request: ClientRequest, _ binding: Binding) {
        guard !binding.held.contains(.transaction) else { return nil }
        isAboutLibrary = request.kind == .clientSetInfo
        switch (request.kind, request.argumentCount) {
        case (.select, _):
            // A user may be allowed some databases only.
            guard let chosen = request.database else { return nil }
            database = chosen
            words = ["SELECT", String(chosen)]
        case (.clientSetName, 3): words = ["CLIENT", "SETNAME", ""]
        case (.clientGetName, 2): words = ["CLIENT", "GETNAME"]
        case (.clientSetInfo, 4): words = ["CLIENT", "SETINFO", "LIB-VER", ""]
        case _ where !binding.fansOut: return nil
        case (.clientID, 2): words = ["CLIENT", "ID"]
        case (.clientReply, 3): words = ["CLIENT", "REPLY", "ON"]
        case (.unsubscribe, _): words = ["UNSUBSCRIBE"]
        case (.punsubscribe, _): words = ["PUNSUBSCRIBE"]
        case (.sunsubscribe, _): words = ["SUNSUBSCRIBE"]
        default: return nil
        }
    }
}
