import Access
import Bytes

/// Finds secrets that are not what their author meant. Its messages never hold a secret.
enum SecretCheck {
    static func isKeyword(_ text: String) -> Bool { InputText.isKeyword(text) || InputText.boolean(text) != nil || text == "-" }

    /// Returns why `secret` may be a mistake; nil if nothing speaks against it.
    ///
    /// - Throws: if it is one for certain. Anybody could guess it.
    static func doubt(about secret: Secret) throws(SettingFault) -> String? {
        guard let text = String(validating: secret.revealedBytes, as: UTF8.self), !text.utf8.contains(0) else {
            return "is not UTF-8 text, so it is the secret byte for byte; if it is meant as text, save it as UTF-8"
        }
        let bare = InputText.trimmed(InputText.unquoted(text) ?? text)
        guard !bare.unicodeScalars.allSatisfy({ $0 == " " || InputText.isInvisible($0) }) else {
            throw SettingFault("holds nothing but blanks or quotes; give the secret, or leave the setting out")
        }
        let placeholder = InputText.placeholder(in: bare)
        guard placeholder?.count != bare.utf8.count else {
            throw SettingFault("is a placeholder such as ${NAME} that nobody has filled in; fill it in (a setting can name a variable as env:NAME)")
        }
        if placeholder != nil || looksLikePlaceholder(bare) && !isKeyword(bare) {
            return "looks like a placeholder that nobody has filled in, and is the secret as it stands (a setting can name a variable as env:NAME)"
        }
        if ["file:", "env:"].contains(where: bare.lowercased().hasPrefix) {
            return "looks like a reference, but is the secret as it stands; a reference is file: or env: in lower case, in the setting itself"
        }
        if isKeyword(bare) {
            return "looks like a keyword, but is the secret as it stands, and anybody can guess it. To do without a secret, remove it; "
                + "otherwise write a random secret"
        }
        if isWrapped(bare) {
            return "looks like a header, a URL or a line of an environment file, but all of it is the secret; keep only the secret itself"
        }
        if InputText.unquoted(text) != nil || bare.hasPrefix("\u{201C}") && bare.hasSuffix("\u{201D}") {
            return "is in quotes, which are a part of the secret; remove them"
        }
        if let name = InputText.invisible(in: text) { return "holds \(name), which is a part of the secret; type it again" }
        if zip(bare.utf8, bare.utf8.dropFirst()).contains(where: { $0 == ASCII.space && $1 == UInt8(ascii: "#") }) {
            return "is a secret with its # and all that follows; if that is a comment, remove it"
        }
        if bare.utf8.contains(ASCII.lineFeed) || bare.utf8.contains(ASCII.carriageReturn) {
            return "has several lines, which together are one secret; keep only the secret's line"
        }
        return bare == text ? nil : "begins or ends with a blank or a line break, which is a part of the secret; remove it"
    }

    private static func looksLikePlaceholder(_ text: String) -> Bool {
        let isVariable: Bool = InputText.variable(text.contains("_") ? text.uppercased() : text) != nil
        return isVariable || [("{{", "}}"), ("${{", "}}"), ("%", "%"), ("<", ">")].contains { text.hasPrefix($0) && text.hasSuffix($1) }
    }

    private static func isWrapped(_ text: String) -> Bool {
        let name: Substring = text.prefix { $0.isUppercase || $0 == "_" }
        let isAssignment: Bool = ["PASSWORD", "TOKEN", "SECRET"].contains(where: name.hasSuffix) && text[name.endIndex...].hasPrefix("=")
        return isAssignment || ["bearer ", "redis://", "rediss://"].contains(where: text.lowercased().hasPrefix)
    }

    /// Returns why an item of a list may be meant as several secrets; nil if nothing speaks for that.
    static func doubtAsSeveral(_ secret: Secret) -> String? {
        guard secret.revealedBytes.contains(where: " ;".utf8.contains) else { return nil }
        return "an item with a space or a semicolon is read as one secret. Separate secrets by commas, or write value: before that item"
    }

    /// Returns whether `text` is written like the path of a file. Random text in base64 can begin with a slash, but hardly with a word.
    static func isPath(_ text: String) -> Bool {
        if ["./", "../", "~/"].contains(where: text.hasPrefix) { return true }
        let folder: Substring = text.dropFirst().prefix { $0 != "/" }
        return text.hasPrefix("/") && folder.count > 2 && folder.allSatisfy { $0.isLowercase || "._-".contains($0) }
    }

    /// Returns why the value that a setting gives as its secret may be the path of the secret; nil if nothing speaks for that.
    static func doubtAsPath(_ secret: Secret, of key: String, isFile: (String) -> Bool) -> String? {
        let text: String = String(decoding: secret.revealedBytes, as: UTF8.self)
        guard isPath(text) || text.contains(where: { $0 == "/" || $0 == "." }) && isFile(text) else { return nil }
        return "looks like the path of a file, but is the secret as it stands, and anybody can guess a path. To read the file, write "
            + "`\(key): file:PATH`; if the text itself is the secret, write `\(key): value:TEXT`"
    }

    /// Returns the secrets of a list with one in each line, and what is doubtful about them.
    static func lines(of list: Secret) throws(SettingFault) -> (secrets: [Secret], doubts: [String]) {
        var (secrets, doubts): ([Secret], [String]) = ([], [])
        let lines = list.revealedBytes.split(separator: ASCII.lineFeed, omittingEmptySubsequences: false)
        for (index, whole) in lines.enumerated() {
            let line = whole.last == ASCII.carriageReturn ? whole.dropLast() : whole
            let (bare, place) = (line.drop(while: InputText.isBlank), lines.count > 1 ? "line \(index + 1) " : "")
            if bare.isEmpty || bare.drop(while: { $0 == UInt8(ascii: "#") }).first.map(InputText.isBlank) != false {
                if !line.isEmpty { doubts.append("\(place)is \(bare.isEmpty ? "blank" : "a comment"), and is ignored; remove it") }
                continue
            }
            let secret = Secret(Array(line))
            do { if let doubt = try doubt(about: secret) { doubts.append(place + doubt) } } catch { throw SettingFault(place + error.message) }
            if line.first == UInt8(ascii: "#") {
                doubts.append("\(place)is a secret with its # and all that follows; if that is a comment, remove it")
            }
            secrets.append(secret)
        }
        guard !secrets.isEmpty else { throw SettingFault("holds nothing but blank lines and comments") }
        return (secrets, doubts)
    }
}
