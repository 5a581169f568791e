/// The origin of a setting's text, so that an error can point to it.
package enum SettingSource: Hashable, Sendable, CustomStringConvertible {
    /// The default; nobody has set it.
    case standard
    /// A position in the configuration file. Lines and columns count from 1.
    case file(name: String, line: Int, column: Int)
    /// The configuration file as a whole, if no position can be given.
    case wholeFile(name: String)
    case environment(String)
    /// A flag, including its dashes.
    case flag(String)

    /// Of two values for one setting, that of the stronger source counts.
    var strength: Int {
        switch self {
        case .standard: 0
        case .file, .wholeFile: 1
        case .environment: 2
        case .flag: 3
        }
    }

    private var fileName: String? {
        switch self {
        case .file(let name, _, _), .wholeFile(let name): name
        case .standard, .environment, .flag: nil
        }
    }

    var isFile: Bool { fileName != nil }
    func isFile(named name: String?) -> Bool { isFile && fileName == name }

    package var description: String {
        switch self {
        case .standard: "default"
        case .file(let name, let line, let column): "\(name):\(line):\(column)"
        // A URL that was given without its flag is taken for a file.
        case .wholeFile(let name): name.contains("://") ? QuotedText.message(name) : name
        case .environment(let name): name
        case .flag(let flag): flag
        }
    }
}
