import Access

/// A mapping in one of Aeraki's documents, read as protobuf's JSON mapping does: a field has its name in either spelling, and one that is
/// absent or null has its zero value. A list of one and a single value stand for each other. Any other shape is a fault.
///
/// Source: https://protobuf.dev/programming-guides/json/
struct DocumentMessage {
    /// Collects what is doubtful about all messages of a document.
    final class Warnings {
        fileprivate(set) var all: [DocumentFault] = []
    }

    let place: YAMLPlace
    let path: String
    private(set) var hasUnknownFields = false
    /// The fields that unknown ones resemble.
    private var meant: [String] = []
    private let warnings: Warnings
    private var values: [String: YAMLNode] = [:]

    /// A field with one of these names in it may ask for a password, so it must not be passed over.
    private static let namesOfLogins = ["auth", "plain", "secret", "password"]

    static func spec(of object: KubernetesObject, _ fields: [String], _ warnings: Warnings) throws(DocumentFault) -> Self {
        let root = YAMLNode(content: .mapping(object.root.members.filter { !$0.key.hasPrefix("x-") }), place: object.root.place)
        for member in root["metadata"]?.members ?? [] where member.key != "namespace" && NearestName.find(member.key, among: ["namespace"]) != nil {
            warnings.all.append(
                DocumentFault(place: member.keyPlace, field: "metadata.\(member.key)", message: "unknown field; did you mean namespace?"))
        }
        return try Self(root, ["apiVersion", "kind", "metadata", "spec", "status"], path: "", warnings).requiredMessage("spec", fields)
    }

    private init(_ node: YAMLNode, _ fields: [String], path: String, _ warnings: Warnings) throws(DocumentFault) {
        (place, self.path, self.warnings) = (node.place, path, warnings)
        let node = Self.single(node)
        guard node.isMapping else {
            throw DocumentFault(place: place, field: path, message: "expected a mapping with \(fields.joined(separator: ", ")), found \(node.kind)")
        }
        for member in node.members {
            let name = Self.camelCase(member.key)
            let fault = { [field = field(member.key)] in DocumentFault(place: member.keyPlace, field: field, message: $0) }
            guard fields.contains(name) else {
                let nearest = NearestName.find(name, among: fields)
                if let nearest { meant.append(nearest) }
                let hint = nearest.map { "; did you mean \($0)?" } ?? "; known are \(fields.joined(separator: ", "))"
                if path.split(separator: ".").contains("auth") || Self.mayAskForLogin(member) { throw fault("unknown field\(hint)") }
                warnings.all.append(fault("unknown field, which is ignored\(hint)"))
                hasUnknownFields = true
                continue
            }
            // Its content may have lost its indentation, or a template may have left it out.
            if name == "auth", member.value.content == .null { throw fault("expected a mapping, found nothing") }
            guard member.value.content != .null else { continue }
            guard values.updateValue(member.value, forKey: name) == nil else { throw fault("given twice, in two spellings") }
        }
    }

    private static func mayAskForLogin(_ member: YAMLNode.Entry) -> Bool {
        let name = member.key.lowercased()
        if name.hasPrefix("auth") && name != "author" || NearestName.find(name, among: namesOfLogins) != nil { return true }
        return (member.value.members + member.value.items.flatMap(\.members)).contains(where: mayAskForLogin)
    }

    private static func single(_ node: YAMLNode) -> YAMLNode { node.items.count == 1 ? node.items[0] : node }

    private static func camelCase(_ name: String) -> String {
        guard name.contains("_") else { return name }
        return name.split(separator: "_").enumerated().map { $0 == 0 ? String($1) : $1.prefix(1).uppercased() + $1.dropFirst() }.joined()
    }

    /// Returns the value at `path` without judging anything else.
    static func value(at path: [String], in root: YAMLNode) -> YAMLNode? {
        path.reduce(root) { (node: YAMLNode?, name) in node?.members.last { camelCase($0.key) == name }.map { single($0.value) } }
    }

    private func field(_ name: String) -> String { path.isEmpty ? name : "\(path).\(name)" }

    func fault(_ name: String, _ message: String) -> DocumentFault {
        DocumentFault(place: values[name]?.place ?? place, field: field(name), message: message)
    }

    // MARK: Fields

    func message(_ name: String, _ fields: [String]) throws(DocumentFault) -> Self? {
        guard let node = values[name] else { return nil }
        return try Self(node, fields, path: field(name), warnings)
    }

    func requiredMessage(_ name: String, _ fields: [String]) throws(DocumentFault) -> Self {
        guard let message = try message(name, fields) else { throw fault(name, "is missing") }
        return message
    }

    private func list(_ name: String) -> [YAMLNode] {
        guard let node = values[name] else { return [] }
        return if case .sequence(let items) = node.content { items } else { [node] }
    }

    func messages(_ name: String, _ fields: [String], countMax: Int) throws(DocumentFault) -> [Self] {
        let nodes = list(name)
        guard nodes.count <= countMax else { throw fault(name, "has more than \(countMax) entries") }
        return try nodes.indices.map { index throws(DocumentFault) in try Self(nodes[index], fields, path: "\(field(name))[\(index)]", warnings) }
    }

    /// Returns a list of names, which may also be separated by commas.
    func names(_ name: String) throws(DocumentFault) -> [String] {
        for node in list(name) where node.text == nil { throw fault(name, "expected a list of names, found \(node.kind) in it") }
        let names = values[name].map(Self.names) ?? []
        for case let flaw? in names.map(InputText.flaw) { throw fault(name, flaw) }
        return names
    }

    static func names(in node: YAMLNode) -> [String] {
        ([node] + node.items).compactMap(\.text).flatMap { $0.split(separator: ",") }.map { InputText.trimmed(String($0)) }.filter { !$0.isEmpty }
    }

    /// Returns nil for an empty text too.
    func text(_ name: String) throws(DocumentFault) -> String? {
        guard let node = values[name].map(Self.single) else { return nil }
        guard let text = node.text else { throw fault(name, "expected text, found \(node.kind)") }
        return text.isEmpty ? nil : text
    }

    func requiredName(_ name: String) throws(DocumentFault) -> String {
        guard let text = try text(name) else { throw fault(name, "is missing") }
        if let flaw = InputText.flaw(of: text) { throw fault(name, flaw) }
        return text
    }

    /// Returns `host`, a value of the field `name`. One that no client can dial would leave the host that was meant without its rules.
    func checked(host: String, of name: String) throws(DocumentFault) -> String {
        guard HostName.isValid(host) else { throw fault(name, "expected a host name without a port, found \(QuotedText.message(host))") }
        return host
    }

    func requiredHost() throws(DocumentFault) -> String { try checked(host: InputText.trimmed(try requiredName("host")), of: "host") }

    /// Returns whether one of `names` is absent, and seems to be misspelt.
    func misspells(_ names: String...) -> Bool { names.contains { values[$0] == nil && meant.contains($0) } }

    /// Returns whether it must be left out with a warning: without its `percentage` or its `commands`, it would apply to everything.
    func isLeftOut() -> Bool {
        guard misspells("percentage", "commands") else { return false }
        warnings.all.append(DocumentFault(place: place, field: path, message: "is left out, because it would apply to all commands"))
        return true
    }

    func requiredSecret(_ name: String) throws(DocumentFault) -> String {
        guard let text = try text(name) else { throw fault(name, "is missing") }
        do throws(SettingFault) {
            if let doubt = try SecretCheck.doubt(about: Secret(utf8: text)) { warnings.all.append(fault(name, doubt.message)) }
        } catch { throw fault(name, error.message) }
        return text
    }

    private func value<Value>(_ name: String, _ expectation: String, _ parse: (String) -> Value?) throws(DocumentFault) -> Value? {
        guard let text = try text(name) else { return nil }
        guard let value = parse(InputText.trimmed(text)) else { throw fault(name, "expected \(expectation), found \(QuotedText.message(text))") }
        return value
    }

    func boolean(_ name: String) throws(DocumentFault) -> Bool { try value(name, "true or false", InputText.boolean) ?? false }

    /// Returns nil for 0 too.
    func port(_ name: String) throws(DocumentFault) -> UInt16? {
        try value(name, "a port") { DecimalNumber($0)?.whole.flatMap(UInt16.init(exactly:)) }.flatMap { $0 == 0 ? nil : $0 }
    }

    /// In milliseconds.
    func duration(_ name: String) throws(DocumentFault) -> Int? {
        try value(name, "a duration such as 100ms or 0.1s") { Quantity.duration.parse($0).flatMap { $0 <= SettingBounds.durationMax ? $0 : nil } }
    }

    /// Returns the value of an enum, given by its name or its number. One that is absent is the first.
    func choice<Value>(_ name: String, _ choices: KeyValuePairs<String, Value>) throws(DocumentFault) -> Value {
        let words = choices.map(\.key)
        let index = try value(name, "one of " + words.joined(separator: ", ")) { text in
            words.indices.first { String($0) == text || InputText.word(text, among: [words[$0]]) != nil }
        }
        return choices[index ?? 0].value
    }

    /// Returns the millionths of `percentage`. Without the field it is all, but without its `value` it is 0.
    func frequency() throws(DocumentFault) -> Int {
        let expectation = "a number from 0 to 100"
        guard let node = values["percentage"].map(Self.single) else { return 1_000_000 }
        if node.text != nil { return try value("percentage", expectation, Percentage.parse) ?? 0 }
        return try message("percentage", ["value"])?.value("value", expectation, Percentage.parse) ?? 0
    }
}
