import Foundation
import Testing

@testable import Settings

@Suite("Reference of the settings") struct SettingsReferenceTests {
    @Test("the manual has each setting as the program knows it: `make settings-page` writes the page")
    func manual() throws {
        let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
        let page = try String(contentsOf: root.appendingPathComponent("Sources/mastergate/Documentation.docc/AllSettings.md"), encoding: .utf8)
        #expect(page.hasSuffix(SettingsReference.markdown))
    }

    @Test("each setting is in exactly one group")
    func groups() {
        let paths = SettingsReference.markdown.split(separator: "\n").filter { $0.hasPrefix("| `") }.map { String($0.split(separator: "`")[1]) }
        #expect(paths.sorted() == SettingKey.all.map(\.path).sorted())
    }

    @Test("a bar within a cell is escaped")
    func cells() {
        for line in SettingsReference.markdown.split(separator: "\n") where line.hasPrefix("|") {
            #expect(line.replacing("\\|", with: "").count { $0 == "|" } == 4, "\(line)")
        }
    }
}
