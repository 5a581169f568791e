import Bytes

/// The definition of a setting: its names in the file, on the command line and in the environment, its type, default and meaning.
///
/// Parsing, help, the printed configuration and the documentation all derive from the list ``all``.
package struct SettingKey: Sendable {
    /// The path in the file: `http.max_body`.
    package let path: String
    /// The flag without its dashes: `http-max-body`. A few are shorter than the path suggests.
    package let flag: String
    /// All names of the flag: the one above and the one derived from the path.
    package let flags: [String]
    package let type: SettingType
    /// The default, written as in the file; empty for none.
    package let defaultText: String
    /// Whether a new value takes effect on a reload (SIGHUP). Otherwise it requires a restart.
    package let isReloadable: Bool
    /// A one-line description.
    package let summary: String
    /// The pool or service that the setting belongs to; nil for a global setting.
    let scope: SettingScope?

    init(_ path: String, flag: String? = nil, _ type: SettingType, default defaultText: String, isReloadable: Bool, _ summary: String) {
        self.path = path
        let spelled = String(path.map { $0 == "." || $0 == "_" ? "-" : $0 })
        self.flag = flag ?? spelled
        flags = self.flag == spelled ? [spelled] : [self.flag, spelled]
        self.type = type
        self.defaultText = defaultText
        self.isReloadable = isReloadable
        self.summary = summary
        scope = nil
    }

    /// Creates the setting `base` for one pool or service. It can be given only in a configuration file.
    init(_ base: SettingKey, path: String, scope: SettingScope) {
        self.path = path
        (flag, flags) = ("", [])
        (type, defaultText, summary) = (base.type, base.defaultText, base.summary)
        // A reload replaces the whole pool or service.
        isReloadable = true
        self.scope = scope
    }

    /// The environment variables, one for each name of the flag: `MASTERGATE_HTTP_MAX_BODY`.
    package var environmentNames: [String] {
        flags.map { flag in
            let bytes = flag.utf8.map { $0 == UInt8(ascii: "-") ? UInt8(ascii: "_") : ASCII.uppercased($0) }
            return Self.environmentPrefix + String(decoding: bytes, as: UTF8.self)
        }
    }

    /// The part of ``path`` before the dot; nil for a top-level key.
    package var section: String? { path.split(separator: ".").count > 1 ? path.split(separator: ".").first.map(String.init) : nil }

    /// The line for a help text, with meaning, default and environment variables.
    package var help: String {
        let shown = defaultText.isEmpty ? "" : "default: \(defaultText); "
        return "\(summary) (\(shown)\(environmentNames.joined(separator: " or ")))"
    }

    package static let environmentPrefix = "MASTERGATE_"

    /// All settings, in the order in which they are printed.
    package static let all: [SettingKey] =
        upstreamKeys + sharedTLS.shareable + kubernetesKeys + sentinelKeys + redisKeys + [scriptsSharedBelow] + cacheKeyList + listenKeys + httpKeys
        + adminKeys + clientKeys + processKeys

    static func named(_ path: String) -> SettingKey? { byPath[path] }

    private static let byPath = Dictionary(all.map { ($0.path, $0) }, uniquingKeysWith: { first, _ in first })

    static let sections = Set(all.compactMap(\.section))
}

/// Limits shared by several settings.
enum SettingBounds {
    /// A day, the longest time accepted.
    static let durationMax = 86_400_000
    /// One millisecond to an hour, for waits that must end.
    static let wait = 1...3_600_000
    /// Zero to a day, for times that 0 disables.
    static let optionalWait = 0...durationMax
    /// Redis limits bulk strings to 512 MB by default, but that can be raised; 4 GB is our limit.
    static let sizeMax = 4 << 30
    static let countMax = 1_000_000
}
