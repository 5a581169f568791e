import Access
import Bytes

/// Finds secrets that are not what their author meant. Its messages never hold a secret.
package enum SecretCheck {
    /// Why a secret may be a mistake.
    package struct Doubt {
        /// It completes a sentence that begins with the secret.
        var message: String
        /// Whether a stranger could guess the secret. Otherwise the mistake only locks out.
        var isGuessable: Bool = false

        func prefixed(_ words: String) -> Doubt { Doubt(message: words + message, isGuessable: isGuessable) }

        /// Redis decides about its own passwords, so only a secret that clients show is refused.
        func remark(_ source: SettingSource, _ key: SettingKey, cure: String? = nil) -> SettingsError {
            guard isGuessable else { return .warning(source, key: key.path, message) }
            let cure: String =
                cure
                ?? "Write `\(key.path): file:PATH` or `env:NAME`, or remove the setting. If that text is the secret, write `\(key.path): value:TEXT`"
            let text: String = "\(message), so anybody who guesses that gets in. \(cure)"
            return key.isGuard ? .refusal(source, key: key.path, text) : .warning(source, key: key.path, "\(message). \(cure)")
        }
    }

    private static let referenceWords: [String] = ["file", "env", "path", "secret", "vault", "exec", "cmd", "ref", "$env"]

    private static func isKeyword(_ text: String) -> Bool { InputText.isKeyword(text) || InputText.boolean(text) != nil || text == "-" }

    /// Returns nil if nothing speaks against `secret`.
    ///
    /// - Throws: if it is a mistake for certain.
    static func doubt(about secret: Secret) throws(SettingFault) -> Doubt? {
        guard let text = String(validating: secret.revealedBytes, as: UTF8.self), !text.utf8.contains(0) else {
            // Random bytes have far fewer.
            let nulCount: Int = secret.revealedBytes.count { $0 == 0 }
            guard 3 * nulCount < secret.revealedBytes.count else { throw SettingFault(TextEncoding.lacksMark) }
            return Doubt(message: "is not UTF-8 text, so it is the secret byte for byte; if it is meant as text, save it as UTF-8")
        }
        let bare = InputText.trimmed(InputText.unquoted(text) ?? text)
        guard !bare.unicodeScalars.allSatisfy({ $0 == " " || InputText.isInvisible($0) }) else {
            throw SettingFault("holds nothing but blanks or quotes; give the secret, or leave the setting out")
        }
        guard InputText.placeholder(in: bare)?.count != bare.utf8.count else {
            throw SettingFault("is a placeholder such as ${NAME} that nobody has filled in; fill it in (a setting can name a variable as env:NAME)")
        }
        // What stands before a comment is the part that a stranger would not know.
        let word: String = bare.firstRange(of: " #").map { InputText.trimmed(String(bare[..<$0.lowerBound])) } ?? bare
        return guessableForm(of: word).map(guessable) ?? slip(in: text, bare: bare).map { Doubt(message: $0) }
    }

    private static func guessable(_ form: String) -> Doubt { Doubt(message: "looks like \(form), but is the secret as it stands", isGuessable: true) }

    private static func guessableForm(of text: String) -> String? {
        if isKeyword(text) { return "a keyword" }
        if InputText.placeholder(in: text) != nil || looksLikePlaceholder(text) { return "a placeholder that nobody has filled in" }
        if isPath(text) { return "the path of a file" }
        return looksLikeReference(text) ? "a reference" : nil
    }

    /// Finds the ways in which other tools name a secret: `file=/p`, `@/p`, `op://vault/item`, `$(cat /p)`.
    private static func looksLikeReference(_ text: String) -> Bool {
        let head: Substring = text.prefix { !":=".contains($0) }
        let tail: String = String(text[head.endIndex...].dropFirst())
        if !tail.isEmpty, referenceWords.contains(head.lowercased()) { return true }
        if RedisURL.isURL(text) { return !head.isEmpty && !text.contains("@") }
        let isCommand: Bool = text.hasPrefix("$(") && text.hasSuffix(")") || text.hasPrefix("`") && text.hasSuffix("`") && text.contains(" ")
        return isCommand || isPath(tail) || isPath(InputText.trimmed(String(text.drop { "@<!".contains($0) })))
    }

    /// Returns what a person or a tool has left around the secret.
    private static func slip(in text: String, bare: String) -> String? {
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
    static func doubtAsSeveral(_ secret: Secret) -> Doubt? {
        guard secret.revealedBytes.contains(where: " ;".utf8.contains) else { return nil }
        return Doubt(
            message: "an item with a space or a semicolon is read as one secret. Separate secrets by commas, or write value: before that item")
    }

    /// Returns whether `text` is written like the path of a file. Random text in base64 can begin with a slash, but hardly with a word.
    private static func isPath(_ text: String) -> Bool {
        if ["./", "../", "~/"].contains(where: text.hasPrefix) { return true }
        let folder: Substring = text.dropFirst().prefix { $0 != "/" }
        return text.hasPrefix("/") && folder.count > 2 && folder.allSatisfy { $0.isLowercase || "._-".contains($0) }
    }

    /// Returns a doubt if the value that a setting gives as its secret names a file that exists.
    static func doubtAsFile(_ secret: Secret, isFile: (String) -> Bool) -> Doubt? {
        let text: String = String(decoding: secret.revealedBytes, as: UTF8.self)
        return text.contains(where: { $0 == "/" || $0 == "." }) && isFile(text) ? guessable("the path of a file") : nil
    }

    /// Returns the secrets of a list with one in each line, and what is doubtful about them.
    static func lines(of list: Secret) throws(SettingFault) -> (secrets: [Secret], doubts: [Doubt]) {
        var (secrets, doubts): ([Secret], [Doubt]) = ([], [])
        let lines = list.revealedBytes.split(separator: ASCII.lineFeed, omittingEmptySubsequences: false)
        for (index, whole) in lines.enumerated() {
            let line = whole.last == ASCII.carriageReturn ? whole.dropLast() : whole
            let (bare, place) = (line.drop(while: InputText.isBlank), lines.count > 1 ? "line \(index + 1) " : "")
            if bare.isEmpty || bare.drop(while: { $0 == UInt8(ascii: "#") }).first.map(InputText.isBlank) != false {
                if !line.isEmpty { doubts.append(Doubt(message: "\(place)is \(bare.isEmpty ? "blank" : "a comment"), and is ignored; remove it")) }
                continue
            }
            let secret = Secret(Array(line))
            do { if let doubt = try doubt(about: secret) { doubts.append(doubt.prefixed(place)) } } catch {
                throw SettingFault(place + error.message)
            }
            if line.first == UInt8(ascii: "#") {
                doubts.append(guessable("a secret that was commented out").prefixed(place))
            }
            secrets.append(secret)
        }
        guard !secrets.isEmpty else { throw SettingFault("holds nothing but blank lines and comments") }
        return (secrets, doubts)
    }
}
