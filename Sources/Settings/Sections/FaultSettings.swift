import Access

extension Settings {
    /// A fault that is injected into the answers of a service.
    package struct Fault: Sendable, Equatable {
        package enum Kind: String, CaseIterable, Sendable { case error, delay, reset, blackhole }

        package var kind: Kind
        /// In millionths.
        package var frequency = 1_000_000
        package var delayMilliseconds = 0
        /// In lower case; empty for all.
        package var commands: [String] = []
        /// Only for certain keys, users and clients; nil or empty for all.
        package var prefix = ""
        package var pool: String?
        package var user: String?
        package var addresses: [CIDRRange] = []

        /// What the fault is for, apart from commands. Faults for the same add up.
        private var scope: [String] { [prefix, pool ?? "", user ?? ""] + addresses.map(\.description) }
        private var isForAll: Bool { scope.allSatisfy(\.isEmpty) }

        /// Returns the error if the percentages of `faults` for any command add up to more than 100; nil if they do not.
        static func excess(of faults: [Fault]) -> String? {
            for name in Set(faults.flatMap(\.commands) + [""]).sorted() {
                let possible = faults.filter { $0.commands.isEmpty || $0.commands.contains(name) }
                for fault in possible {
                    let sum = possible.filter { $0.isForAll || $0.scope == fault.scope }.reduce(0) { $0 + $1.frequency }
                    guard sum > 1_000_000 else { continue }
                    return "the percentages of all faults \(name.isEmpty ? "" : "for \(name.uppercased()) ")add up to more than 100"
                }
            }
            return nil
        }

        package var yaml: String {
            let delay = delayMilliseconds > 0 ? ", delay: \(Quantity.duration.text(delayMilliseconds))" : ""
            let names = commands.isEmpty ? "" : ", commands: [\(commands.map(QuotedText.yaml).joined(separator: ", "))]"
            let texts = [("prefix", prefix), ("pool", pool ?? ""), ("user", user ?? "")].filter { !$0.1.isEmpty }
            let scope = texts.map { ", \($0.0): \(QuotedText.yaml($0.1))" }.joined()
            let ranges = addresses.isEmpty ? "" : ", addresses: [\(addresses.map { QuotedText.yaml($0.description) }.joined(separator: ", "))]"
            return "{type: \(kind.rawValue), percentage: \(Percentage.text(frequency))\(delay)\(names)\(scope)\(ranges)}"
        }
    }
}

/// Percentages, in millionths of the whole.
enum Percentage {
    /// Further digits are dropped, so that three thirds stay below 100.
    static func parse(_ text: String) -> Int? {
        let number = DecimalNumber(InputText.trimmed(text.hasSuffix("%") ? String(text.dropLast()) : text))
        guard let (value, isExact) = number?.times(10_000), value < 1_000_000 || value == 1_000_000 && isExact else { return nil }
        return isExact ? value : max(1, value)
    }

    static func text(_ millionths: Int) -> String {
        let rest = String(10_000 + millionths % 10_000).dropFirst()
        return millionths % 10_000 == 0 ? "\(millionths / 10_000)" : "\(millionths / 10_000).\(rest)"
    }
}

/// `faults`: a list of mappings.
extension SettingsFile {
    static let faultsMax = 256

    mutating func readFaults(_ node: YAMLNode, _ key: SettingKey) {
        guard case .sequence(let items) = node.content, !items.isEmpty, items.count <= Self.faultsMax else {
            return add(node.place, key.path, "expected \(key.type.expectation), at most \(Self.faultsMax)")
        }
        let faults = items.enumerated().compactMap { fault($0.element, "\(key.path)[\($0.offset)]") }
        guard faults.count == items.count else { return }
        if let words = Settings.Fault.excess(of: faults) { return add(node.place, key.path, words) }
        add(SettingEntry(key, value: .faults(faults), node.place, in: name))
    }

    /// Reads one fault. Returns nil after an error.
    private mutating func fault(_ node: YAMLNode, _ path: String) -> Settings.Fault? {
        guard case .mapping(let members) = node.content, let type = members.first(where: { $0.key == "type" }) else {
            add(node.place, path, "expected a fault such as {type: delay, delay: 100ms, percentage: 1}")
            return nil
        }
        let errorCount = errors.count
        var fault = Settings.Fault(kind: .error)
        for member in members { read(member, into: &fault, path) }
        if fault.kind == .delay, fault.delayMilliseconds == 0, errors.count == errorCount { add(type.value.place, "\(path).delay", "is missing") }
        return errors.count == errorCount ? fault : nil
    }

    private mutating func read(_ member: YAMLNode.Entry, into fault: inout Settings.Fault, _ path: String) {
        let path = "\(path).\(member.key)"
        if member.key == "commands", case .sequence(let names) = member.value.content {
            fault.commands = names.compactMap { if case .scalar(let name) = $0.content { name.lowercased() } else { nil } }
            if fault.commands.count != names.count { add(member.value.place, path, "expected names of commands") }
            return
        }
        if member.key == "addresses", case .sequence(let ranges) = member.value.content {
            fault.addresses = ranges.compactMap { if case .scalar(let text) = $0.content { try? CIDRRange(parsing: text) } else { nil } }
            if fault.addresses.count != ranges.count { add(member.value.place, path, "expected addresses or ranges such as 10.1.0.0/16") }
            return
        }
        let isList = ["commands", "addresses"].contains(member.key)
        guard !isList, case .scalar(let text) = member.value.content else {
            return add(member.value.place, path, "expected \(isList ? "a list" : "text"), found \(member.value.kind)")
        }
        var expected: String?
        switch member.key {
        case "type":
            let kinds = Settings.Fault.Kind.allCases.map(\.rawValue).joined(separator: ", ")
            if let kind = Settings.Fault.Kind(rawValue: text.lowercased()) { fault.kind = kind } else { expected = "one of \(kinds)" }
        case "prefix": fault.prefix = text
        case "pool": fault.pool = text
        case "user": fault.user = text
        case "percentage": if let value = Percentage.parse(text) { fault.frequency = value } else { expected = "a number from 0 to 100" }
        case "delay":
            let delay = Quantity.duration.parse(text).flatMap { SettingBounds.optionalWait.contains($0) ? $0 : nil }
            if let delay { fault.delayMilliseconds = delay } else { expected = "a duration such as 100ms" }
        default:
            let nearest = NearestName.find(member.key, among: ["type", "percentage", "delay", "commands", "prefix", "pool", "user", "addresses"])
            add(member.keyPlace, path, "unknown key", suggestion: nearest)
        }
        if let expected { add(member.value.place, path, "expected \(expected), found \(QuotedText.message(text))") }
    }
}
