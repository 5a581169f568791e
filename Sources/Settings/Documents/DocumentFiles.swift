/// The files with documents, and what was good in them when they were last read.
///
/// A file may be read while someone writes or renames it, and what is missing then may have asked for a password.
struct DocumentFiles {
    private static let endings = [".yaml", ".yml", ".json"]

    /// Whether there is a file that could never be read, or is empty for the first time, which may describe any host.
    private(set) var hidesDocuments = false
    private var objects: [String: [KubernetesObject]] = [:]
    /// The files by which a host would lose its password, with their new content; empty for one that is gone. This counts once it is the
    /// same in the next reading.
    private var doubted: [String: [UInt8]] = [:]

    /// Whether the files must be read again soon, even if they do not change.
    var isInDoubt: Bool { !doubted.isEmpty }

    /// Returns the objects in a file, or in all files of a folder.
    mutating func read(_ path: String, _ input: SettingsInput, problems: inout [SettingsError], _ errors: inout [SettingsError]) -> [KubernetesObject]
    {
        let files: [String]
        do {
            files = try input.listFolder(path)?.sorted().map { "\(path)/\($0)" }.filter { Self.isManifest($0, input, &problems) } ?? [path]
        } catch {
            errors.append(SettingsError(.wholeFile(name: path), key: "rules", "cannot be read: \(error)"))
            return []
        }
        var (fresh, contents): ([String: [KubernetesObject]], [String: [UInt8]]) = ([:], [:])
        hidesDocuments = false
        var begun: [String] = []
        for file in files {
            do {
                let bytes = try input.readFile(file)
                // Somebody may have begun to write it.
                if bytes.isEmpty, objects[file] == nil { begun.append(file) }
                let manifests = try ManifestFile(name: file, bytes: bytes)
                fresh[file] = manifests.objects
                problems += manifests.warnings
                contents[file] = bytes
            } catch {
                fresh[file] = objects[file]
                hidesDocuments = hidesDocuments || objects[file] == nil
                problems.append(problem(error, in: file))
            }
        }
        hidesDocuments = hidesDocuments || !begun.isEmpty
        // A file that cannot be read may be a former one under another name.
        if hidesDocuments { fresh.merge(objects) { now, _ in now } }
        keepPasswords(&fresh, contents)
        for file in begun { doubted[file] = [] }
        objects = fresh
        return fresh.sorted { $0.key < $1.key }.flatMap(\.value)
    }

    /// Returns whether a file of the folder is read. If it is not, but looks as if it should be, adds a warning.
    private static func isManifest(_ file: String, _ input: SettingsInput, _ problems: inout [SettingsError]) -> Bool {
        if endings.contains(where: file.lowercased().hasSuffix) { return true }
        if let bytes = try? input.readFile(file), ManifestFile.mentionsRule(TextEncoding.decoded(bytes)) {
            let message = "is ignored, because its name does not end in \(endings.joined(separator: ", ")); rename it, or move it away"
            problems.append(.warning(.wholeFile(name: file), key: "", message))
        }
        return false
    }

    private func problem(_ error: any Error, in file: String) -> SettingsError {
        let consequence = objects[file] == nil ? "; until this is fixed, new hosts without a document let nobody in" : ""
        guard let error = error as? YAMLError else { return SettingsError(.wholeFile(name: file), key: "", "cannot be read: \(error)\(consequence)") }
        return SettingsError(error.place.inFile(file), key: error.key, error.message + consequence)
    }

    /// Keeps the former objects of files by which a host would lose its password, until they are read again with the same content.
    private mutating func keepPasswords(_ fresh: inout [String: [KubernetesObject]], _ contents: [String: [UInt8]]) {
        let guarded = Set(fresh.values.joined().flatMap(\.guardedHosts))
        var doubts: [String: [UInt8]] = [:]
        for (file, former) in objects where former.contains(where: { !guarded.isSuperset(of: $0.guardedHosts) }) {
            let content = contents[file] ?? []
            guard doubted[file] != content else { continue }
            doubts[file] = content
            fresh[file] = former
        }
        doubted = doubts
    }
}

extension KubernetesObject {
    /// The hosts at which it asks for a password.
    fileprivate var guardedHosts: [String] {
        guard identity.kind == "RedisService", authentication != nil else { return [] }
        return RedisServiceDocument.hosts(of: self).map { HostName.full($0, namespace: identity.namespace) }
    }
}
