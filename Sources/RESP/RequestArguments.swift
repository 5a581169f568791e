import Bytes

/// Copies the arguments of a complete request, for the few commands that the proxy handles itself.
public enum RequestArguments {
    /// Returns all arguments of `request`, an array of bulk strings that ``RequestScanner`` found complete. If it is not
    /// complete, returns the arguments that are.
    public static func all(of request: Span<UInt8>) -> [[UInt8]] {
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: request) else { return [] }
        var arguments: [[UInt8]] = []
        for _ in 0..<count {
            guard case .bulkString(let range)? = reader.next(in: request) else { return arguments }
            arguments.append([UInt8](request.extracting(range)))
        }
        return arguments
    }
}
