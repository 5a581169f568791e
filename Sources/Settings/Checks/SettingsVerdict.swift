/// Divides the remarks about readable settings into those that refuse them and those that only warn.
struct SettingsVerdict {
    private static let refusalsMax: Int = 200

    private(set) var refusals: [SettingsError] = []
    private(set) var warnings: [String] = []
    /// The keys of the gaps that pass only because a webdis.json keeps Webdis's meaning.
    private(set) var gapsOfWebdis: Set<String> = []

    /// - Parameter webdisFile: the name of that file; nil for none.
    init(_ remarks: [SettingsError], acceptedGaps: [String], webdisFile: String?) {
        for remark in remarks where remark.kind != .gap || !acceptedGaps.contains(remark.key) {
            let isOfOpenGateway: Bool = webdisFile != nil && remark.source == .standard && remark.key == SettingKey.httpPassword.path
            if remark.isWarning {
                warnings.append(remark.description)
            } else if remark.kind != .mistake, isOfOpenGateway || remark.source.isFile(named: webdisFile) {
                warnings.append(
                    Self.completed(remark, acceptedGaps).description
                        + ". A webdis.json takes no such lines: use flags, or `mastergate convert-config`")
                if remark.kind == .gap { gapsOfWebdis.insert(remark.key) }
            } else if refusals.count < Self.refusalsMax || remark.kind == .mistake {
                refusals.append(Self.completed(remark, acceptedGaps))
            }
        }
    }

    private static func completed(_ remark: SettingsError, _ acceptedGaps: [String]) -> SettingsError {
        guard remark.kind != .mistake else { return remark }
        let list: String = (acceptedGaps.filter(SettingKey.acceptableGaps.contains) + [remark.key]).joined(separator: ", ")
        let acceptance: String? = remark.kind == .gap ? "If that is meant, write `\(SettingKey.clientAcceptedGaps.path): [\(list)]`" : nil
        let sentences: [String?] = [remark.message, RestartNote.sentence(about: remark.message), acceptance]
        return .refusal(remark.source, key: remark.key, sentences.compactMap(\.self).joined(separator: ". "))
    }
}
