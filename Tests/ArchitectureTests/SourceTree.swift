import Foundation

/// The package's source files, as the tests see them.
struct SourceTree {
    struct File {
        /// The path relative to the package's root.
        let path: String
        let lines: [String]

        /// The target that the file belongs to, which is the second component of its path.
        var module: String { path.split(separator: "/").dropFirst().first.map(String.init) ?? "" }

        /// The lines without comments, numbered from 1.
        var code: [(number: Int, text: String)] {
            lines.enumerated().map { index, line in
                guard line.has("//") else { return (index + 1, line) }
                let end = line.range(of: "//")?.lowerBound ?? line.endIndex
                return (index + 1, String(line[..<end]))
            }
        }

        /// The folder within the module; empty for a file outside the folders.
        var folder: String {
            let parts = path.split(separator: "/").dropFirst(2)
            return parts.count > 1 ? String(parts[parts.startIndex]) : ""
        }

        /// The types that it declares at the top level and that other files can use.
        var declaredTypes: [String] {
            code.compactMap { line in
                let words = line.text.split { !$0.isLetter && !$0.isNumber && $0 != "_" && $0 != "@" }.map(String.init)
                guard !line.text.hasPrefix(" "), !words.contains("private"), !words.contains("fileprivate"),
                    let kind = words.firstIndex(where: { ["class", "struct", "enum", "protocol", "typealias"].contains($0) }), kind + 1 < words.count
                else { return nil }
                return words[kind + 1]
            }
        }

        /// The words in its code that look like type names, without duplicates.
        var namedTypes: Set<String> {
            let isSeparator: (Character) -> Bool = { !$0.isLetter && !$0.isNumber && $0 != "_" }
            let words: [Substring] = code.flatMap { $0.text.split(whereSeparator: isSeparator) }
            return Set(words.filter { $0.first?.isUppercase == true }.map { String($0) })
        }

        /// The functions and initialisers with a body of several lines, each with all its lines. Relies on the layout of `make format`.
        var functions: [(name: String, lineCount: Int)] {
            var functions: [(name: String, lineCount: Int)] = []
            for (start, line) in lines.enumerated() where line.has("func") || line.has("init") {
                let indentation = line.prefix { $0 == " " }
                let words = line.split { $0 == " " || $0 == "(" || $0 == "<" }
                guard let keyword = words.firstIndex(where: { $0 == "func" || $0 == "init" || $0 == "init?" }), !line.contains("//"),
                    words[..<keyword].allSatisfy({ $0.first?.isLowercase == true || $0.first == "@" })
                else { continue }
                // The signature may take several lines; one without a body is a requirement.
                let rest = lines[start...]
                guard let body = rest.firstIndex(where: { $0.hasSuffix("{") || $0.hasSuffix("}") }), lines[body].hasSuffix("{"),
                    rest[..<body].dropFirst().allSatisfy({ $0.hasPrefix(indentation + " ") || $0.hasPrefix(indentation + ")") }),
                    let end = lines[body...].firstIndex(of: indentation + "}")
                else { continue }
                functions.append((words.dropFirst(keyword + 1).first.map(String.init) ?? "init", end - start + 1))
            }
            return functions
        }

        /// The imported modules.
        var imports: [String] {
            lines.compactMap { line in
                guard line.has("import") else { return nil }
                var words = line.split(separator: " ").map(String.init)
                while let first = words.first, first.hasPrefix("@") || ["package", "public", "private", "internal", "fileprivate"].contains(first) {
                    words.removeFirst()
                }
                guard words.count >= 2, words[0] == "import" else { return nil }
                let kinds: Set = ["struct", "class", "enum", "protocol", "func", "var", "let", "typealias"]
                let name = kinds.contains(words[1]) && words.count > 2 ? words[2] : words[1]
                return name.split(separator: ".").first.map(String.init)
            }
        }
    }

    let root: String

    /// The package that contains these tests.
    static let package = SourceTree(root: #filePath.components(separatedBy: "/Tests/ArchitectureTests/")[0])

    /// The names of all entries in the root directory.
    var entries: [String] { (try? FileManager.default.contentsOfDirectory(atPath: root)) ?? [] }

    /// Returns the Swift files below `folder`.
    func swiftFiles(_ folder: String) -> [File] {
        guard let walk = FileManager.default.enumerator(atPath: "\(root)/\(folder)") else { return [] }
        return walk.compactMap { $0 as? String }
            .filter { $0.hasSuffix(".swift") && !$0.split(separator: "/").contains { $0.hasPrefix(".") } }
            .sorted()
            .compactMap { path in
                guard let text = try? String(contentsOfFile: "\(root)/\(folder)/\(path)", encoding: .utf8) else { return nil }
                return File(path: "\(folder)/\(path)", lines: text.components(separatedBy: "\n"))
            }
    }
}

extension String {
    /// Like `contains`, but by bytes, which is many times faster over a whole source tree.
    func has(_ word: String) -> Bool { strstr(self, word) != nil }
}
