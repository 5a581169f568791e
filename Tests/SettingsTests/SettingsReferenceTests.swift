import Foundation
import Testing

@testable import Settings

@Suite("Reference of the settings") struct SettingsReferenceTests {
    @Test("the guide to the settings has each one as the program knows it: `mastergate config-reference` prints the table")
    func readme() throws {
        let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
        let readme = try String(contentsOf: root.appendingPathComponent("Sources/mastergate/Documentation.docc/Settings.md"), encoding: .utf8)
        #expect(readme.contains(SettingsReference.markdown))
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
