import Bytes

/// Finds the valid values that are probably not read as their author meant them. The type of a setting decides which checks it gets.
///
/// Each warning says how the value was read, and how to write what was probably meant. ``SecretCheck`` does the same for secrets.
struct Misreadings {
    let entry: SettingEntry
    /// A file of Webdis cannot give a size a unit.
    let isOfWebdis: Bool
    private var key: SettingKey { entry.key }

    var remarks: [SettingsError] {
        let ofItems: [SettingsError] = entry.items.compactMap { item in doubt(about: item.text).map { .warning(item.source, key: key.path, $0) } }
        let prefixes: [String] = entry.known.map { $0.routes.map(\.prefix) + $0.faults.map(\.prefix) } ?? []
        let ofTags: [String] = (entry.known?.routes ?? []).compactMap { TextDoubts.aboutVariable(in: $0.hashTag) }
        let rules: RuleDoubts = RuleDoubts(key.type == .rules ? entry.items : [])
        let ofWhole: [String] = prefixes.compactMap(PatternDoubts.aboutPrefix) + ofTags + rules.patterns
        return ofItems + ofWhole.map { .warning(entry.source, key: key.path, $0) } + rules.cuts.map { .refusal(entry.source, key: key.path, $0) }
    }

    private func doubt(about text: String) -> String? {
        // An error or a flaw has been reported already.
        guard !text.isEmpty, InputText.flaw(of: text) == nil, let value: SettingValue = try? key.type.parse(text) else { return nil }
        switch key.type {
        case .size(let range, let isZeroSpecial):
            let doubts = SizeDoubts(range: range, standard: Quantity.size.parse(key.defaultText) ?? 0, isZeroSpecial: isZeroSpecial)
            return isOfWebdis ? nil : doubts.about(text)
        case .lag: return SizeDoubts.aboutLag(text)
        case .servers, .endpoints: return value.endpoints.lazy.compactMap { AddressDoubts.aboutServer($0.host) }.first
        case .addressMap: return AddressMap.entry(text).flatMap { AddressDoubts.aboutServer($0.host) ?? AddressDoubts.aboutServer($1.host) }
        case .hostNames: return AddressDoubts.aboutHostField(text)
        case .origins: return AddressDoubts.aboutOrigin(text)
        case .ranges: return AddressDoubts.aboutRange(text)
        case .path: return TextDoubts.aboutPath(text) ?? TextDoubts.aboutAnyText(text)
        case .masterNames: return TextDoubts.aboutAnyText(text)
        case .text(let kind): return doubt(about: text, of: kind)
        case .texts(let kind): return TextDoubts.aboutSeparators(in: text) ?? doubt(about: text, of: kind)
        // These are checked as a whole.
        case .secret, .secrets, .rules, .routes, .faults: return nil
        // These have one reading, or are refused.
        case .boolean, .integer, .duration, .shortDuration, .fileMode, .choice, .listeners, .listener, .move: return nil
        }
    }

    private func doubt(about text: String, of kind: TextKind) -> String? {
        switch kind {
        case .name, .other: TextDoubts.aboutAnyText(text)
        case .hostName: TextDoubts.aboutAnyText(text) ?? AddressDoubts.aboutHostField(text)
        case .serverName: TextDoubts.aboutAnyText(text) ?? AddressDoubts.aboutServerName(text)
        case .zone: TextDoubts.aboutAnyText(text) ?? AddressDoubts.aboutZone(text)
        // The name of a key may well begin with `file:` or `env:`.
        case .keyPattern: TextDoubts.aboutKeyword(text) ?? TextDoubts.aboutVariable(in: text) ?? PatternDoubts.aboutKeyPattern(text)
        }
    }
}
