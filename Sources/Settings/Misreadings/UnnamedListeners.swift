/// Finds the listeners without a name that lead past every RedisService, and so past its password and its routes.
struct UnnamedListeners {
    private(set) var warnings: [SettingsError] = []

    init(_ values: ResolvedSettings, _ settings: Settings, _ documents: RuleDocuments) {
        guard let first: String = settings.services.first?.name, let described: String = documents.describedServices.min() else { return }
        guard documents.serviceNames.contains(first), !documents.describedServices.contains(first) else { return }
        for key in SettingKey.all where key.type == .listeners {
            for address in values[key].listeners where address.masterName == nil {
                let message: String =
                    "\(address) has no name, so it leads to \(first), which no RedisService describes. "
                    + "Write \(described)=\(address) for the RedisService, or \(first)=\(address) for that host"
                warnings.append(.warning(values.source(of: key), key: key.path, message))
            }
        }
    }
}
