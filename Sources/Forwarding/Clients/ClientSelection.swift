/// The clients that CLIENT LIST, CLIENT INFO or CLIENT KILL is about.
///
/// Sources: https://redis.io/docs/latest/commands/client-list/ and https://redis.io/docs/latest/commands/client-kill/
public struct ClientSelection: Sendable {
    /// Why a request selects nobody, in Redis's words.
    public struct Refusal: Error, Equatable { public let text: String }

    private var ids: Set<Int>?
    private var type, address, localAddress, user: String?
    private var ageSecondsMin = 0
    private var spared: Int?

    private static let syntaxError = Refusal(text: "ERR syntax error")

    /// Reads what follows CLIENT LIST.
    public init(list words: [String]) throws(Refusal) {
        switch words.first?.uppercased() {
        case nil: break
        case "TYPE" where words.count == 2: type = try Self.type(words[1])
        case "ID" where words.count > 1:
            let numbers = words.dropFirst().compactMap { Int($0) }
            guard numbers.count == words.count - 1 else { throw Refusal(text: "ERR Invalid client ID") }
            ids = Set(numbers)
        default: throw Self.syntaxError
        }
    }

    /// Reads what follows CLIENT KILL. A filter that is not understood refuses the whole request.
    ///
    /// - Parameter asker: the id of the client that has sent it; nil if it has none.
    public init(kill words: [String], asker: Int?) throws(Refusal) {
        if words.count == 1 {
            address = words[0]
            return
        }
        guard !words.isEmpty, words.count.isMultiple(of: 2) else { throw Self.syntaxError }
        spared = asker
        for index in stride(from: 0, to: words.count, by: 2) {
            let value = words[index + 1]
            switch (words[index].uppercased(), Int(value)) {
            case ("ID", let id?): ids = [id]
            case ("MAXAGE", let seconds?): ageSecondsMin = seconds
            case ("TYPE", _): type = try Self.type(value)
            case ("ADDR", _): address = value
            case ("LADDR", _): localAddress = value
            case ("USER", _): user = value
            case ("SKIPME", _) where ["yes", "no"].contains(value.lowercased()): spared = value.lowercased() == "yes" ? asker : nil
            default: throw Self.syntaxError
            }
        }
    }

    private static func type(_ word: String) throws(Refusal) -> String {
        guard ["normal", "pubsub", "master", "replica", "slave"].contains(word.lowercased()) else {
            // A line end would begin another reply.
            throw Refusal(text: "ERR Unknown client type '\(String(decoding: word.utf8.prefix(128).map { max($0, 32) }, as: UTF8.self))'")
        }
        return word.lowercased()
    }

    /// Returns whether `client` passes all filters.
    public func includes(_ client: ListedClient) -> Bool {
        let filters = [
            (type, client.isSubscribed ? "pubsub" : "normal"), (address, client.address), (localAddress, client.localAddress), (user, client.user),
        ]
        return client.id != spared && ids?.contains(client.id) != false && client.ageSeconds >= ageSecondsMin && filters.allSatisfy { $0 ?? $1 == $1 }
    }
}
