import Access

/// The value of every setting, with the source that it comes from.
package struct ResolvedSettings: Sendable {
    /// What is known of one setting.
    private struct Entry {
        var value: SettingValue
        var source: SettingSource
        var secrets: [Secret] = []
        /// Where the value is written, if that is not the setting's own path.
        var path: String?
    }

    /// The global settings, by path.
    private var common: [String: Entry] = [:]
    /// Those of individual pools and services. There may be thousands, of which each pool and service needs few.
    private var scoped: [String: Entry] = [:]
    /// The settings of individual pools and services, in the order written.
    private(set) var scopedKeys: [SettingKey] = []
    private var keysByScope: [SettingScope.Kind: [String: [SettingKey]]] = [:]
    private var namesByKind: [SettingScope.Kind: [String]] = [:]
    /// The services that are made from documents.
    package private(set) var documentedServices: Set<String> = []
    private var documentedPools: Set<String> = []

    /// Whether a file was made by `--print-config`, which lists every setting, also those that nobody has written.
    private(set) var isPrinted = false

    /// Parses the whole input.
    ///
    /// The text of every source is checked, even if a stronger source overrides it: an error in a file is an error whatever the
    /// flags are. Only the winning reference to a secret is followed. After an error the weaker value is used, so that the rest
    /// can be checked as well.
    init(_ input: SettingsInput, errors: inout [SettingsError]) {
        for key in SettingKey.all + SettingKey.fileKeys + SettingKey.innerKeys {
            common[key.path] = SettingEntry(key, text: key.defaultText, .standard).value(&errors).map { Entry(value: $0, source: .standard) }
        }
        let entries: [SettingEntry] = input.entries(&errors)
        isPrinted = GuardEntries(all: entries).isPrinted
        for entry in entries {
            guard let value = entry.value(&errors) else { continue }
            if scoped[entry.key.path] == nil { note(entry.key) }
            self[entryOf: entry.key] = Entry(value: value, source: entry.source)
        }
        for entry in entries where entry.source == source(of: entry.key) {
            errors += Misreadings(entry: entry, isOfWebdis: entry.source.isFile(named: input.webdisFile)).remarks
        }
        inheritSharedTLS()
        documentedServices = input.documents.serviceNames
        documentedPools = input.documents.poolNames
        for key in allKeys where key.type.isSecret {
            let references = key.type == .secret ? [self[key].secret] : self[key].secrets
            for reference in references {
                do throws(SettingFault) {
                    let found = try reference.resolve(isList: key.type == .secrets, environment: input.environment, readFile: input.readFile)
                    self[entryOf: key]?.secrets += found.secrets
                    var doubts: [SecretCheck.Doubt] = found.doubts
                    if case .value(let text) = reference, doubts.isEmpty {
                        let several = key.type == .secrets ? SecretCheck.doubtAsSeveral(text) : nil
                        doubts = [SecretCheck.doubtAsFile(text, isFile: input.isFile) ?? several].compactMap(\.self)
                    }
                    errors += doubts.map { $0.remark(source(of: key), key) }
                } catch {
                    errors.append(SettingsError(source(of: key), key: key.path, error.message))
                }
            }
        }
    }

    private subscript(entryOf key: SettingKey) -> Entry? {
        get { key.scope == nil ? common[key.path] : scoped[key.path] }
        _modify { if key.scope == nil { yield &common[key.path] } else { yield &scoped[key.path] } }
    }

    /// Gives the TLS settings of Redis and of the sentinels the shared values, where they have none of their own.
    private mutating func inheritSharedTLS() {
        for group in SettingKey.sharedTLSGroups {
            let hasOwnValue: Bool = group.contains {
                isSet($0.own) && (self[$0.own].text != "auto" || $0.shared.path != SettingKey.sharedTLS.isOn.path)
            }
            guard !hasOwnValue, group.contains(where: { isSet($0.shared) }) else { continue }
            for (own, shared) in group {
                common[own.path] = Entry(value: self[shared], source: source(of: shared), path: shared.path)
            }
        }
    }

    /// Returns whether the value of `key` is that of another setting.
    private func isInherited(_ key: SettingKey) -> Bool { path(of: key) != key.path }

    /// Adds a setting of a pool or service to the indexes.
    private mutating func note(_ key: SettingKey) {
        guard let scope = key.scope else { return }
        scopedKeys.append(key)
        if keysByScope[scope.kind]?[scope.name] == nil { namesByKind[scope.kind, default: []].append(scope.name) }
        keysByScope[scope.kind, default: [:]][scope.name, default: []].append(key)
    }

    /// The global settings, followed by those of pools and services.
    var allKeys: [SettingKey] { SettingKey.all + SettingKey.fileKeys + scopedKeys }

    /// Returns the names of all pools or services, in the order written.
    func names(_ kind: SettingScope.Kind) -> [String] { namesByKind[kind] ?? [] }

    /// Returns the settings that one pool or service has, in the order written.
    func keys(_ kind: SettingScope.Kind, _ name: String) -> [SettingKey] { keysByScope[kind]?[name] ?? [] }

    /// Returns the settings of one pool or service, with its own values in place of the global ones.
    ///
    /// - Parameters:
    ///   - unshared: settings that never fall back to the global value.
    ///   - groups: settings that belong together. If one of a group is set, the others don't fall back either, so that a user is
    ///     never combined with another's password.
    func scoped(_ kind: SettingScope.Kind, _ name: String, unshared: [SettingKey], groups: [[SettingKey]]) -> ResolvedSettings {
        var own = self
        let given = keys(kind, name)
        let bases = Set(given.compactMap { $0.scope?.base })
        let replaced = groups.filter { group in group.contains { bases.contains($0.path) } }.flatMap(\.self)
        var none: [SettingsError] = []
        for key in unshared + replaced {
            own.common[key.path] = SettingEntry(key, text: "", .standard).value(&none).map {
                Entry(value: $0, source: .standard, path: kind.keys.first { $0.base.path == key.path }.map { "\(kind.rawValue).\(name).\($0.path)" })
            }
        }
        for key in given {
            guard let base = key.scope?.base, var entry = scoped[key.path] else { continue }
            entry.path = key.path
            own.common[base] = entry
        }
        return own
    }

    /// Returns whether `key` has another value than its default.
    func isChanged(_ key: SettingKey) -> Bool {
        var none: [SettingsError] = []
        return isSet(key) && self[key] != SettingEntry(key, text: key.defaultText, .standard).value(&none)
    }

    package func isDocumented(pool name: String) -> Bool { documentedPools.contains(name) }

    /// Returns where `key` is written, for error messages.
    func path(of key: SettingKey) -> String { self[entryOf: key]?.path ?? key.path }

    subscript(key: SettingKey) -> SettingValue {
        guard let value = self[entryOf: key]?.value else {
            preconditionFailure("Cannot read \(key.path), which the registry lacks or whose default is wrong")
        }
        return value
    }

    /// Returns the value of `key`; nil if it belongs to a pool or service that does not set it.
    func value(of key: SettingKey) -> SettingValue? { self[entryOf: key]?.value }

    package func source(of key: SettingKey) -> SettingSource { self[entryOf: key]?.source ?? .standard }

    /// Returns whether the user has given `key` a value, even if that equals the default.
    func isSet(_ key: SettingKey) -> Bool { source(of: key) != .standard }

    /// Returns whether writing out the default of `key` would change what the proxy does.
    func hasImplicitDefault(_ key: SettingKey) -> Bool {
        guard !isSet(key) else { return false }
        func isAmong(_ keys: SettingKey...) -> Bool { keys.contains { $0.path == key.path } }
        if isAmong(.httpHTTP2, .httpCORSOrigins, .httpJSONP) { return self[.httpDialect].text == "webdis" }
        if isAmong(.adminCommandsAllow) { return secret(.adminToken) != nil }
        return isAmong(.failoverHold, .redisTCPUserTimeout, .failoverEmptyMaster, .redisReadMaxLag, .adminHideKeys, .sentinelOnQuorumLoss)
    }

    /// Returns the secret that `key` contains or refers to; nil if there is none.
    func secret(_ key: SettingKey) -> Secret? { self[entryOf: key]?.secrets.first }

    /// Returns all secrets that `key` contains or refers to.
    func secrets(_ key: SettingKey) -> [Secret] { self[entryOf: key]?.secrets ?? [] }

    /// Returns the text of `key`; nil if it is empty.
    func text(_ key: SettingKey) -> String? {
        let text = self[key].text
        return text.isEmpty ? nil : text
    }

    /// The settings as YAML that parses to the same settings, each with its source.
    ///
    /// Passwords are masked, and the mask is rejected as a password. References to files and variables are shown, as they are not
    /// secret.
    package var yaml: String { yaml(grownHolds: [:]) }

    /// The same for a running proxy.
    ///
    /// - Parameter grownHolds: for each pool that needs more than the default of `failover.hold`, the milliseconds that apply.
    package func yaml(grownHolds: [String: Int]) -> String { yaml(showsSecrets: false, keys: SettingKey.all, grownHolds: grownHolds) }

    /// The explicitly given settings including passwords: a configuration file equivalent to all sources.
    package var writtenYAML: String { yaml(showsSecrets: true, keys: SettingKey.all.filter { isSet($0) && !isInherited($0) }) }

    private func yaml(showsSecrets: Bool, keys: [SettingKey], grownHolds: [String: Int] = [:]) -> String {
        var text = ""
        var section: String?
        for key in keys {
            if key.section != section {
                section = key.section
                if let section { text += "\(section):\n" }
            }
            let name = key.path.split(separator: ".").last.map(String.init) ?? key.path
            let source = source(of: key)
            let origin = source == .standard ? "" : "  # " + QuotedText.singleLine(source.description)
            let prefix = (key.section == nil ? "" : "  ") + (hasImplicitDefault(key) || isInherited(key) ? "# " : "")
            let isDefaultHold = key.path == SettingKey.failoverHold.path && !isSet(key)
            let value = isDefaultHold ? Self.defaultHold(grown: grownHolds) : self[key].yaml(as: key.type, showsSecrets: showsSecrets)
            text += "\(prefix)\(name): \(value)\(origin)\n"
        }
        for key in SettingKey.fileKeys where source(of: key) != .standard {
            text += "\(key.path): \(self[key].yaml(as: key.type))  # \(QuotedText.singleLine(source(of: key).description))\n"
        }
        for kind in SettingScope.Kind.allCases { text += yaml(kind, showsSecrets: showsSecrets) }
        return text
    }

    /// Returns the longest hold in force, with a comment on where it comes from.
    private static func defaultHold(grown: [String: Int]) -> String {
        guard let longest: Int = grown.values.max() else {
            return SettingKey.failoverHold.defaultText + "  # at least: unless set, it grows to what the servers need for a failover"
        }
        let pools: [String] = grown.sorted(by: <).map { "\($0.key) \(Quantity.duration.text($0.value))" }
        return Quantity.duration.text(longest) + "  # grown to what a failover needs: " + QuotedText.singleLine(pools.joined(separator: ", "))
    }

    private func yaml(_ kind: SettingScope.Kind, showsSecrets: Bool) -> String {
        let names = names(kind)
        var text = names.isEmpty ? "" : "\(kind.rawValue):\n"
        for name in names {
            text += "  \(name):\n"
            for key in keys(kind, name) {
                let value = self[key].yaml(as: key.type, showsSecrets: showsSecrets)
                let path = key.path.dropFirst(kind.rawValue.count + name.count + 2)
                text += "    \(path): \(value)  # \(QuotedText.singleLine(source(of: key).description))\n"
            }
        }
        return text
    }
}
