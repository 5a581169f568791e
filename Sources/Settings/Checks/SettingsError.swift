/// One error in the settings, as one line: `mastergate.yaml:12:3: http.lisen: unknown key; did you mean http.listen?`
package struct SettingsError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The source of the text; ``SettingSource/standard`` if the problem is that nothing was given.
    package let source: SettingSource
    /// The key, such as `http.address`; empty if the error concerns no key, as with invalid YAML.
    package let key: String
    /// What is wrong and what was expected, without secrets.
    package let message: String
    /// The known name most similar to an unknown one.
    package let suggestion: String?
    let kind: Kind

    enum Kind {
        /// The settings cannot be read.
        case mistake
        /// They may give somebody more than was meant.
        case refusal
        /// The same, unless `client.accepted_gaps` names the key.
        case gap
        /// At worst, somebody gets less than was meant.
        case warning
    }

    /// Whether the settings can be used all the same.
    package var isWarning: Bool { kind == .warning }

    init(_ source: SettingSource, key: String, _ message: String, suggestion: String? = nil, kind: Kind = .mistake) {
        self.source = source
        self.key = key
        self.message = message
        self.suggestion = suggestion
        self.kind = kind
    }

    /// Returns a remark about input that is valid, but probably not meant.
    package static func warning(_ source: SettingSource, key: String, _ message: String, suggestion: String? = nil) -> Self {
        Self(source, key: key, message, suggestion: suggestion, kind: .warning)
    }

    /// Returns the refusal of valid settings that may admit more than was meant.
    package static func refusal(_ source: SettingSource, key: String, _ message: String) -> Self { Self(source, key: key, message, kind: .refusal) }

    /// Returns a refusal that the operator can accept, if `key` is one of ``SettingKey/acceptableGaps``.
    package static func gap(_ source: SettingSource, key: String, _ message: String) -> Self {
        Self(source, key: key, message, kind: SettingKey.acceptableGaps.contains(key) ? .gap : .refusal)
    }

    package var description: String {
        var text = ""
        if source != .standard { text += "\(source): " }
        if !key.isEmpty { text += "\(key): " }
        text += message
        if let suggestion { text += "; did you mean \(suggestion)?" }
        return QuotedText.singleLine(text)
    }
}

extension [SettingsError] {
    /// Whether any setting could not be read.
    var hasErrors: Bool { contains { $0.kind == .mistake } }
}

/// All errors in the settings, in the order of the sources (file, environment, flags), followed by those of the whole.
package struct SettingsErrors: Error, Hashable, Sendable, CustomStringConvertible {
    /// Never empty.
    package let errors: [SettingsError]
    /// The files that were read, or could not be.
    package var files: [String] = []

    /// One line per error.
    package var description: String { errors.map(\.description).joined(separator: "\n") }
}
