import Testing

@testable import Settings

@Suite("The encoding of a file") struct TextEncodingTests {
    private let wide: [UInt8] = "a: b".utf8.flatMap { [$0, 0] }

    @Test("a cut character is not dropped") func cut() {
        let whole: [UInt8] = [0xFF, 0xFE] + wide
        #expect(TextEncoding.decoded(whole) == Array("a: b".utf8))
        #expect(TextEncoding.decoded(whole.dropLast()) == whole.dropLast())
    }

    @Test("UTF-16 without its mark is refused") func unmarked() {
        #expect(#expect(throws: YAMLError.self) { try TextEncoding.document(wide) }?.message == TextEncoding.lacksMark)
        #expect(throws: SettingFault.self) { try SecretCheck.doubt(about: .init(wide)) }
    }
}
