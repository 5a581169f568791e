/// The ways in which editors and shells save a text.
enum FileEncoding: CaseIterable {
    case plain, markedUTF8, littleUTF16, bigUTF16, littleUTF32

    func bytes(of text: String, lineBreak: String) -> [UInt8] {
        let lines = text.replacing("\n", with: lineBreak)
        let marked = "\u{FEFF}" + lines
        return switch self {
        case .plain: Array(lines.utf8)
        case .markedUTF8: Array(marked.utf8)
        case .littleUTF16: marked.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        case .bigUTF16: marked.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] }
        case .littleUTF32: marked.unicodeScalars.flatMap { scalar in (0..<4).map { UInt8(truncatingIfNeeded: scalar.value >> (8 * $0)) } }
        }
    }
}
