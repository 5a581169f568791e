import Foundation
import Testing

@Suite("The exceptions of the judges") struct ExceptionTests {
    private static let sources = #filePath.components(separatedBy: "/Tests/SimulationTests/")[0] + "/Sources/"

    @Test("the manual has the sentence of each") func sentences() throws {
        let paths = try FileManager.default.subpathsOfDirectory(atPath: Self.sources)
        for exception in Exception.allCases {
            let (page, sentence) = exception.source
            let path = try #require(paths.first { $0.hasSuffix(".docc/\(page).md") })
            let text = try String(contentsOfFile: Self.sources + path, encoding: .utf8).replacingOccurrences(of: "**", with: "")
            let isThere = text.split(whereSeparator: \.isWhitespace).joined(separator: " ").contains(sentence)
            #expect(isThere, "\(path) lacks the sentence of \(exception): \(sentence)")
        }
    }
}
