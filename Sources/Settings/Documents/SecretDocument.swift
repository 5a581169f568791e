import Bytes

struct SecretDocument {
    private var fields: [String: String] = [:]

    init(_ object: KubernetesObject) throws(DocumentFault) {
        for member in object.root["data"]?.members ?? [] {
            guard let text = member.value.text else { continue }
            let digits = Array(text.utf8.filter { $0 > 0x20 })
            guard let bytes = Base64.decode(digits.span) else {
                throw DocumentFault(place: member.keyPlace, field: "data.\(member.key)", message: "is not base64")
            }
            fields[member.key] = Self.trimmed(String(decoding: TextEncoding.decoded(bytes), as: UTF8.self))
        }
        for member in object.root["stringData"]?.members ?? [] { fields[member.key] = member.value.text.map(Self.trimmed) }
    }

    /// `echo` ends what it writes with a line feed, and so do many Secrets.
    private static func trimmed(_ text: String) -> String {
        let isBlank = { (character: Character) in character.isWhitespace || character == "\u{FEFF}" }
        return String(text.drop(while: isBlank).reversed().drop(while: isBlank).reversed())
    }

    /// Returns the user and the password; nil without a password.
    func credentials(userField: String?, passwordField: String?) -> (user: String?, password: String)? {
        let names = passwordField.map { [$0] } ?? ["password", "token"]
        guard let password = names.lazy.compactMap({ fields[$0] }).first, !password.isEmpty else { return nil }
        let user = fields[userField ?? "username"]
        return (user?.isEmpty == false ? user : nil, password)
    }
}
