import Access
import Bytes

extension SettingType {
    /// Longer lists are refused as mistakes.
    static let itemsMax = 1024
    /// Longer texts are refused as mistakes.
    static let textBytesMax = 65_536

    /// Parses `text`, which must have no surrounding blanks. For list types it parses one item; see ``merge(_:)``.
    func parse(_ text: String) throws(SettingFault) -> SettingValue {
        guard text.utf8.count <= Self.textBytesMax else { throw SettingFault("is longer than \(Self.textBytesMax) bytes") }
        switch self {
        case .text, .path:
            guard !text.utf8.contains(0) else { throw SettingFault("must not contain a NUL byte") }
            return .text(text)
        case .secret: return .secret(SecretReference(text))
        case .secrets:
            guard !text.isEmpty else { throw SettingFault("holds an empty secret") }
            return .secrets([SecretReference(text)])
        case .boolean:
            guard let value = InputText.boolean(text) else { throw expected(text) }
            return .boolean(value)
        case .integer(let range):
            guard let value = Int(text) ?? DecimalNumber(text)?.whole, !text.hasPrefix("+") else { throw expected(text) }
            return .number(try within(range, value) { String($0) })
        case .duration(let range): return try number(text, .duration, range)
        case .shortDuration(let range): return try number(text, .shortDuration, range)
        case .size(let range, _): return try number(text, .size, range)
        case .lag:
            guard let lag = Settings.Lag(text) else { throw expected(text) }
            return .text(lag.text)
        case .fileMode:
            let digits = text.dropFirst(text.hasPrefix("0o") ? 2 : text.utf8.count == 4 && text.hasPrefix("0") ? 1 : 0)
            guard digits.utf8.count == 3, digits.utf8.allSatisfy(ASCII.isDigit), let mode = Int(digits, radix: 8) else { throw expected(text) }
            return .number(mode)
        case .choice(let words):
            let meant = InputText.boolean(text).map { String($0) } ?? (text.lowercased() == "warn" ? "warning" : text)
            guard let word = InputText.word(meant, among: words) else { throw expected(text) }
            return .text(word)
        case .servers where text.hasPrefix(Endpoint.unixPrefix): return .endpoints([try unixSocket(text, in: text)])
        case .servers(let port), .endpoints(let port):
            guard let endpoint = Endpoint(text, defaultPort: port), !endpoint.host.isEmpty else { throw expected(text) }
            return .endpoints([endpoint])
        case .listeners, .listener: return try listener(text)
        case .masterNames where !MasterName.isValid(text): throw expected(text)
        case .hostNames where !WebName.isHost(text): throw expected(text)
        case .addressMap where AddressMap.entry(text) == nil: throw expected(text)
        case .origins where !WebName.isOrigin(text): throw expected(text)
        case .texts, .masterNames, .hostNames, .addressMap, .origins: return .texts([text])
        case .rules:
            let rule: CommandRule
            do { rule = try CommandRule(parsing: text) } catch { throw SettingFault("a rule \(error.message)") }
            // A printed configuration can be loaded again, but its masks must not become passwords.
            if let login = rule.login?.revealedBytes, login.reversed().starts(with: Secret.mask.utf8.reversed()) {
                throw SettingFault("a rule holds the mask of a printed configuration, not a password")
            }
            return .rules([rule])
        case .routes, .move:
            guard text.isEmpty else { throw expected(text) }
            return .routes([])
        case .faults:
            guard text.isEmpty else { throw expected(text) }
            return .faults([])
        case .ranges:
            do { return .ranges([try CIDRRange(parsing: text)]) } catch {
                throw text.contains(" ") ? expected(text) : SettingFault("\(QuotedText.message(text)) \(error)")
            }
        }
    }

    /// Combines the values of the items, as returned by ``parse(_:)``, into one list. Duplicates stay.
    func merge(_ items: [SettingValue]) -> SettingValue {
        switch self {
        case .servers, .endpoints: return .endpoints(items.flatMap(\.endpoints))
        case .ranges: return .ranges(items.flatMap(\.ranges))
        case .listeners: return .listeners(items.flatMap(\.listeners))
        case .texts, .masterNames, .hostNames, .addressMap, .origins: return .texts(items.flatMap(\.texts))
        case .rules: return .rules(items.flatMap(\.rules))
        case .secrets: return .secrets(items.flatMap(\.secrets))
        default: preconditionFailure("Cannot merge values of \(self), which is no list")
        }
    }

    private func number(_ text: String, _ quantity: Quantity, _ range: ClosedRange<Int>) throws(SettingFault) -> SettingValue {
        guard let value = quantity.parse(text) else { throw expected(text) }
        return .number(try within(range, value, quantity.text))
    }

    static func isOff(_ text: String) -> Bool { text != "0" && InputText.boolean(text) == false }

    private func listener(_ text: String) throws(SettingFault) -> SettingValue {
        // A tool that reads YAML 1.1 and writes it again turns off into false.
        if Self.isOff(text) { return .listeners([]) }
        let place = ListenAddress.parts(text).place
        if isList, place.hasPrefix(Endpoint.unixPrefix) { _ = try unixSocket(place, in: text) }
        guard let address = ListenAddress(text), isList || address.masterName == nil && address.endpoint.unixPath == nil else {
            throw expected(text)
        }
        return .listeners([address])
    }

    /// Parses the Unix socket `place`, which is `text` or a part of it.
    private func unixSocket(_ place: String, in text: String) throws(SettingFault) -> Endpoint {
        let path = String(place.dropFirst(Endpoint.unixPrefix.count))
        guard path.utf8.count <= Endpoint.unixPathLengthMax else {
            throw SettingFault("a Unix socket's path has at most \(Endpoint.unixPathLengthMax) bytes, this one \(path.utf8.count)")
        }
        guard let endpoint = Endpoint(unixPath: path) else { throw expected(text) }
        return endpoint
    }

    private func within(_ range: ClosedRange<Int>, _ value: Int, _ show: (Int) -> String) throws(SettingFault) -> Int {
        guard range.contains(value) else {
            throw SettingFault("must be from \(show(range.lowerBound)) to \(show(range.upperBound)), is \(show(value))")
        }
        return value
    }

    private func expected(_ text: String) -> SettingFault {
        let hint =
            isList && self != .rules && text.contains(" ") && !text.contains(" =") && !text.contains("= ")
            ? "; separate the items by commas, not by spaces" : ""
        return SettingFault("expected \(expectation), found \(QuotedText.message(text))\(hint)")
    }
}
