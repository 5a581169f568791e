// `environ` is a C global, which Swift considers unsafe. It is read once, before any thread starts.
@preconcurrency import Glibc

enum ProcessEnvironment {
    /// Returns all variables. If a name occurs twice, the first one counts, as for getenv.
    static func variables() -> [String: String] {
        var result: [String: String] = [:]
        var entry = environ
        while let text = entry.pointee {
            let parts = String(cString: text).split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            if parts.count == 2, result[String(parts[0])] == nil { result[String(parts[0])] = String(parts[1]) }
            entry += 1
        }
        return result
    }
}
