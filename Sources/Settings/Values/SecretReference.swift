import Access
import Bytes

/// A secret, given directly, in a file, or in another environment variable. A secret that looks like a reference needs the prefix
/// `value:`.
package enum SecretReference: Equatable, Sendable {
    case none
    case value(Secret)
    /// `value:SECRET`, which is meant as it stands.
    case literal(Secret)
    /// `file:PATH`
    case file(String)
    /// `env:NAME`
    case environment(String)
    /// One of the last three, in quotes or after blanks.
    indirect case enclosed(SecretReference)

    package init(_ text: String) {
        if text.isEmpty {
            self = .none
        } else if let reference = Self.reference(text) {
            self = reference
        } else if let reference = Self.reference(InputText.trimmed(InputText.unquoted(text) ?? text)) {
            self = .enclosed(reference)
        } else {
            self = .value(Secret(utf8: text))
        }
    }

    private static func reference(_ text: String) -> SecretReference? {
        if text.hasPrefix("value:") { return .literal(Secret(utf8: String(text.dropFirst(6)))) }
        let name = { InputText.trimmed(String(text.drop { $0 != ":" }.dropFirst())) }
        return text.hasPrefix("file:") ? .file(name()) : text.hasPrefix("env:") ? .environment(name()) : nil
    }

    /// Returns the text that is read as the secret `value` itself.
    static func text(ofValue value: String) -> String {
        if case .value = SecretReference(value) { value } else { value.isEmpty ? "" : "value:" + value }
    }

    /// The text for a printed configuration: the mask for a value; references as written, as they are not secret.
    var text: String {
        switch self {
        case .none: ""
        case .value(let secret), .literal(let secret): secret.description
        case .file(let path): "file:" + path
        case .environment(let name): "env:" + name
        case .enclosed(let reference): reference.text
        }
    }

    /// The text that parses to the same reference, including a secret value.
    var revealedText: String {
        switch self {
        case .value(let secret): String(decoding: secret.revealedBytes, as: UTF8.self)
        case .literal(let secret): "value:" + String(decoding: secret.revealedBytes, as: UTF8.self)
        case .enclosed(let reference): reference.revealedText
        case .none, .file, .environment: text
        }
    }

    /// Returns the secrets, and what is doubtful about them.
    ///
    /// An unset variable or an empty result is an error: a password that is silently missing would let everyone in.
    ///
    /// - Parameter isList: whether each line is a secret of its own.
    package func resolve(
        isList: Bool, environment: [String: String], readFile: (String) throws -> [UInt8]
    ) throws(SettingFault) -> (secrets: [Secret], doubts: [SecretCheck.Doubt]) {
        let (secret, origin): (Secret, String)
        switch self {
        case .none: return ([], [])
        case .enclosed(let reference):
            let (secrets, doubts) = try reference.resolve(isList: isList, environment: environment, readFile: readFile)
            return (
                secrets,
                [SecretCheck.Doubt(message: "the reference is in quotes or after blanks, and is followed all the same; remove them")] + doubts
            )
        case .value(let given), .literal(let given):
            // A printed configuration can be loaded again, but its masks must not become passwords.
            guard given != Secret(utf8: Secret.mask) else { throw SettingFault("is the mask of a printed configuration, not a secret") }
            if case .literal = self, isList ? !given.lines.isEmpty : !given.isEmpty { return (isList ? given.lines : [given], []) }
            (secret, origin) = (given, "")
        case .environment(let name):
            origin = "environment variable \(QuotedText.message(name)) "
            guard let value = environment[name] else { throw SettingFault("\(origin)is not set") }
            secret = Secret(utf8: value)
        case .file(let path):
            origin = "\(QuotedText.message(path)) "
            do { secret = Self.content(try readFile(path)) } catch { throw SettingFault("cannot read \(QuotedText.message(path)): \(error)") }
        }
        guard !secret.isEmpty else { throw SettingFault("\(origin)is empty") }
        do throws(SettingFault) {
            let (secrets, doubts) = isList ? try SecretCheck.lines(of: secret) : ([secret], try SecretCheck.doubt(about: secret).map { [$0] } ?? [])
            return (secrets, doubts.map { $0.prefixed(origin) })
        } catch { throw SettingFault(origin + error.message) }
    }

    /// One line break at the end of a file is removed, because editors and `echo` add one.
    private static func content(_ file: [UInt8]) -> Secret {
        var bytes = TextEncoding.decoded(file)
        if bytes.last == ASCII.lineFeed {
            bytes.removeLast()
            if bytes.last == ASCII.carriageReturn { bytes.removeLast() }
        }
        return Secret(bytes)
    }
}
