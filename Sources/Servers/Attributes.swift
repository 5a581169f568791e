/// A list of the form `name=value,name=value`, as INFO and CLIENT LIST have them.
struct Attributes {
    private let parts: [Substring.UTF8View]

    init(_ text: some StringProtocol, separator: Unicode.Scalar = ",") {
        parts = Substring(text).utf8.split(separator: UInt8(ascii: separator))
    }

    subscript(name: String) -> String? {
        let prefix: String.UTF8View = (name + "=").utf8
        return parts.first { $0.starts(with: prefix) }.map { String(decoding: $0.dropFirst(prefix.count), as: UTF8.self) }
    }

    func number(_ name: String) -> Int? { self[name].flatMap { Int($0) } }
}
