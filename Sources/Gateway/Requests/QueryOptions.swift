import Bytes

/// The options of SET in a query, as in `PUT /SET/session?EX=100`. Unknown parameters are ignored, but a key that loses its expiry that way would
/// stay for ever. So the options become a part of the command, or the command is refused.
struct QueryOptions {
    private static let expiries: [StaticString] = ["EX", "PX", "EXAT", "PXAT", "KEEPTTL"]
    private static let expiringCommands: [StaticString] = ["SET", "GETEX", "HSETEX", "HGETEX", "MSETEX"]
    private static let conditions: [StaticString] = ["NX", "XX"]

    /// Names and values, decoded.
    private var arguments: [[UInt8]] = []
    private(set) var hasExpiry: Bool = false

    init(_ query: Span<UInt8>) {
        query.forEachPart(separatedBy: UInt8(ascii: "&")) { take($0) }
    }

    static func isOption(_ name: Span<UInt8>) -> Bool {
        expiries.contains { ASCII.equalsIgnoringCase(name, $0) } || conditions.contains { ASCII.equalsIgnoringCase(name, $0) }
    }

    private mutating func take(_ parameter: Span<UInt8>) {
        let equals: Int = ByteSearch.firstIndex(of: UInt8(ascii: "="), in: parameter) ?? parameter.count
        let name: Span<UInt8> = parameter.extracting(first: equals)
        guard Self.isOption(name) else { return }
        hasExpiry = hasExpiry || Self.expiries.contains { ASCII.equalsIgnoringCase(name, $0) }
        arguments.append([UInt8](name))
        if equals + 1 < parameter.count { arguments.append(QueryText.decoded(parameter.extracting((equals + 1)..<parameter.count))) }
    }

    /// Returns whether the command `name` would take the expiry for data, if the whole query became its last arguments.
    func isMistakenForData(by name: Span<UInt8>) -> Bool {
        hasExpiry && !ReadingCommand.isNamed(name, Span()) && !Self.expiringCommands.contains { ASCII.equalsIgnoringCase(name, $0) }
    }

    /// Returns whether the first option would be stored, because the request has no value. An empty body of a POST is none.
    func wouldBeValue(of name: Span<UInt8>, argumentCount: Int) -> Bool {
        !arguments.isEmpty && argumentCount < 3 && ASCII.equalsIgnoringCase(name, "SET")
    }

    /// Adds the options to a command that takes them. A read is left alone, because its URL may have such a parameter for other reasons.
    func apply(to command: inout GatewayCommand, isWebdis: Bool) throws(GatewayAnswer) {
        guard !arguments.isEmpty else { return }
        let name: [UInt8] = Array(command.arguments[command.name])
        guard !wouldBeValue(of: name.span, argumentCount: command.argumentCount) else { throw .optionInPlaceOfValue }
        if ASCII.equalsIgnoringCase(name, "SET") || ASCII.equalsIgnoringCase(name, "GETEX") { return command.append(arguments) }
        guard !command.onlyReads else { return }
        if hasExpiry { throw .strayExpiry }
        if !isWebdis { throw .strayCondition }
    }
}
