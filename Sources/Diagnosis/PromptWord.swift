/// A name as one word of a command at the prompt of redis-cli.
enum PromptWord {
    static func text(_ name: String) -> String {
        let isPlain: Bool = !name.isEmpty && name.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F && !"\"'\\`".utf8.contains($0) }
        guard !isPlain else { return name }
        let escaped: [String] = name.utf8.map { byte in
            let isLiteral: Bool = byte >= 0x20 && byte < 0x7F && !"\"\\`".utf8.contains(byte)
            return isLiteral ? String(UnicodeScalar(byte)) : "\\x" + (byte < 0x10 ? "0" : "") + String(byte, radix: 16)
        }
        return "\"\(escaped.joined())\""
    }
}
