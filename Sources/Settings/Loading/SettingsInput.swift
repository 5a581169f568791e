/// The input of the settings, weakest source first: defaults, a file, the environment, flags.
///
/// All files are read through `readFile`, so the same input always gives the same settings.
package struct SettingsInput {
    /// Name of the configuration file, also for messages; nil for none.
    package var file: String?
    /// Name of a configuration file in Webdis's format, the weakest source after the defaults; nil for none.
    package var webdisFile: String?
    package var environment: [String: String]
    /// The flags without their dashes, in the order given. The values of a repeated flag add up for a list; otherwise the last
    /// one counts.
    package var flags: [(flag: String, value: String)]
    /// The documents that are read as rules. The next input should have the same object, which remembers what was good.
    package var documents = RuleDocuments()
    /// Returns the names of the files in a folder; nil if the path leads to a file.
    package var listFolder: (String) throws -> [String]? = { _ in nil }
    /// Returns whether a path leads to a regular file.
    package var isFile: (String) -> Bool = { _ in false }
    /// Returns the bytes of a file. The descriptions of its errors are shown as they are.
    package var readFile: (String) throws -> [UInt8]

    package init(
        file: String? = nil, webdisFile: String? = nil, environment: [String: String] = [:], flags: [(flag: String, value: String)] = [],
        readFile: @escaping (String) throws -> [UInt8]
    ) {
        self.file = file
        self.webdisFile = webdisFile
        self.environment = environment
        self.flags = flags
        self.readFile = readFile
    }

    /// Returns the entries of all sources, weakest first, and adds the errors of the sources themselves.
    func entries(_ errors: inout [SettingsError]) -> [SettingEntry] {
        var entries: [SettingEntry] = []
        if let webdisFile {
            do {
                let parsed = WebdisFile(name: webdisFile, bytes: try readFile(webdisFile), environment: environment)
                entries += parsed.entries
                errors += parsed.errors
            } catch {
                errors.append(SettingsError(.wholeFile(name: webdisFile), key: "", "cannot be read: \(error)"))
            }
        }
        let webdisCount = entries.count
        if let file {
            do {
                let bytes = try readFile(file)
                let parsed = SettingsFile(name: file, bytes: bytes)
                if parsed.errors.hasErrors, WebdisFile.isMeantForWebdisAlone(bytes) {
                    errors.append(SettingsError(.wholeFile(name: file), key: "", "has the keys of Webdis; give this file by --webdis-config"))
                } else {
                    entries += parsed.entries
                    errors += parsed.errors
                }
            } catch {
                errors.append(SettingsError(.wholeFile(name: file), key: "", "cannot be read: \(error)"))
            }
        }
        entries += EnvironmentSettings.entries(environment, &errors)
        var flagErrors: [SettingsError] = []
        entries += flagEntries(&flagErrors)
        EnvironmentSettings.checkNames(in: environment, beside: entries, &errors)
        errors += flagErrors
        errors += GuardEntries(all: entries).remarks
        let stronger = AddressURLs.expanded(entries[webdisCount...].filter { !GuardEntries.isMissingSecret($0) }, &errors)
        let superseded = Self.webdisKeys(supersededBy: stronger).map(\.path)
        entries = entries[..<webdisCount].filter { !superseded.contains($0.key.path) } + stronger
        // What the configuration says of the same pool or service counts.
        let given = Set(entries.map(\.key.path))
        return entries + documentEntries(entries, &errors).filter { !given.contains($0.key.path) }
    }

    /// Returns the settings of a Webdis file that give way to other keys in `entries`.
    private static func webdisKeys(supersededBy entries: [SettingEntry]) -> [SettingKey] {
        // Sentinels find the server that the file names, and requests wait for a new master as usual.
        let hasSentinels: Bool = entries.contains { $0.key.path == SettingKey.sentinelAddresses.path }
        // The file admits everybody by http.allow, which would override the operator's list.
        let hasAllowlist: Bool = entries.last { $0.key.path == SettingKey.clientAllow.path }?.items.isEmpty == false
        return (hasSentinels ? [.upstream, .failoverHold] : []) + (hasAllowlist ? [.httpAllow] : [])
    }

    /// Returns what the documents mean that `entries` name.
    private func documentEntries(_ entries: [SettingEntry], _ errors: inout [SettingsError]) -> [SettingEntry] {
        let last = { (key: SettingKey) in entries.last { $0.key.path == key.path }?.items.map(\.text) ?? [] }
        let path = last(.rules).last.flatMap { $0.isEmpty ? nil : $0 }
        let isFollowed = last(.kubernetes).last.flatMap(InputText.boolean) == true
        guard path != nil || isFollowed else { return [] }
        var pools: [String: String] = [:]
        for entry in entries {
            guard let scope = entry.key.scope, scope.kind == .pools, scope.base == SettingKey.hosts.path else { continue }
            for item in entry.items { pools[HostName.full(item.text, namespace: "default")] = scope.name }
        }
        let listeners = [SettingKey.listenAddress, .listenTLS.address, .httpAddress, .httpTLS.address].flatMap(last)
        let names = listeners.compactMap { ListenAddress.parts($0).masterName }
        let sources = [SettingKey.sentinelAddresses.path, SettingKey.upstream.path, SettingKey.cluster.path]
        let hasOwnService = entries.contains { $0.key.scope?.kind == .services || sources.contains($0.key.path) && !$0.isEmpty }
        let hasDefaultListener = [SettingKey.listenAddress, .httpAddress].contains { last($0).isEmpty }
        let hasUnnamed = hasDefaultListener || listeners.contains { !SettingType.isOff($0) && ListenAddress.parts($0).masterName == nil }
        let meant = documents.entries(
            at: path, isFollowed: isFollowed, resolve: last(.resolve), pools: pools, names: names, servesUnnamed: hasUnnamed && !hasOwnService, self,
            &errors)
        if let path, meant.isEmpty, !errors.hasErrors, !entries.contains(where: { $0.key.scope != nil || sources.contains($0.key.path) }) {
            errors.append(
                SettingsError(
                    .wholeFile(name: path), key: "rules",
                    "names no Redis server: add a RedisService, a RedisDestination, or a Service with a port whose name begins with tcp-redis"
                ))
        }
        return meant
    }

    private func flagEntries(_ errors: inout [SettingsError]) -> [SettingEntry] {
        var entries: [SettingEntry] = []
        for key in SettingKey.all {
            let texts = flags.filter { key.flags.contains($0.flag) }.map(\.value)
            if !texts.isEmpty { entries.append(SettingEntry(key, texts: texts, .flag("--" + key.flag))) }
        }
        let known = SettingKey.all.flatMap(\.flags)
        for (flag, _) in flags where !known.contains(flag) {
            let nearest = NearestName.find(flag, among: known).map { "--" + $0 }
            errors.append(SettingsError(.flag("--" + flag), key: "", "unknown flag", suggestion: nearest))
        }
        return entries
    }
}
