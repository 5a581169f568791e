import Bytes
import RESP

/// `?type=` and `?filename=` of a read with a token, which then gets its plain value. In Upstash's dialect they would be arguments.
enum FileParameters {
    /// Returns whether the command `name` asks for a file. A write takes such words for data, and `SCAN` has types of its own.
    static func areIn(_ query: Span<UInt8>, ofCommand name: Span<UInt8>, _ second: Span<UInt8>, argumentCount: Int) -> Bool {
        // A command that is not complete without them takes them as arguments.
        guard CommandTable.standard.traits(of: name, second: second).accepts(argumentCount: argumentCount) else { return false }
        let parameters: QueryParameters = QueryParameters(0..<query.count, in: query)
        let hasMediaType: Bool = QueryText.decoded(query.extracting(parameters.type ?? 0..<0)).contains(UInt8(ascii: "/"))
        return (hasMediaType || parameters.filename != nil) && ReadingCommand.isNamed(name, second) && SubscriptionCommand(name) == nil
    }

    static func include(_ parameter: Span<UInt8>) -> Bool {
        parameter.begins(with: "type=") || parameter.begins(with: "filename=") || parameter.begins(with: "sep=")
    }
}
