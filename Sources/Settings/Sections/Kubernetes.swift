import Bytes

extension Settings {
    /// Where documents are followed in Kubernetes.
    package struct Kubernetes: Sendable, Equatable {
        package var api: Endpoint
        /// Holds `token`, `ca.crt` and `namespace`, as in every pod.
        package var folder: String
        package var namespaces: [String]
    }
}

extension Settings.Kubernetes {
    /// Returns nil if no documents are followed, or after an error.
    init?(_ values: ResolvedSettings, _ input: SettingsInput, _ errors: inout [SettingsError]) {
        guard values[.kubernetes].boolean else { return nil }
        var address = values.text(.kubernetesAPI) ?? ""
        if address.isEmpty, let host = input.environment["KUBERNETES_SERVICE_HOST"] {
            let port = input.environment["KUBERNETES_SERVICE_PORT"] ?? "443"
            address = "https://" + (host.contains(":") ? "[\(host)]" : host) + ":\(port)"
        }
        guard address.hasPrefix("https://"), let api = Endpoint(String(address.dropFirst(8)), defaultPort: 443), !api.host.isEmpty else {
            let found = address.isEmpty ? "nothing: this process does not run in a Kubernetes pod" : QuotedText.message(address)
            errors.append(
                SettingsError(
                    values.source(of: .kubernetesAPI), key: SettingKey.kubernetesAPI.path,
                    "expected an address such as https://10.96.0.1:443, found \(found)"))
            return nil
        }
        (self.api, folder, namespaces) = (api, values[.kubernetesFolder].text, values[.kubernetesNamespaces].texts)
        guard namespaces.isEmpty else { return }
        do {
            namespaces = [String(decoding: TextEncoding.decoded(try input.readFile("\(folder)/namespace")).filter { $0 > 0x20 }, as: UTF8.self)]
        } catch {
            errors.append(
                SettingsError(
                    values.source(of: .kubernetesFolder), key: SettingKey.kubernetesFolder.path, "\(folder)/namespace cannot be read: \(error)"))
            return nil
        }
    }
}

extension SettingKey {
    package static let kubernetes = SettingKey(
        "kubernetes.watch", flag: "kubernetes", .boolean, default: "false", isReloadable: false,
        "Follow the documents (RedisService, RedisDestination and what they name) at the API server of Kubernetes")
    package static let kubernetesAPI = SettingKey(
        "kubernetes.api", .text(.other), default: "", isReloadable: false,
        "The API server, such as https://10.96.0.1:443; empty for the one that a pod is told")
    package static let kubernetesFolder = SettingKey(
        "kubernetes.dir", .text(.other), default: "/var/run/secrets/kubernetes.io/serviceaccount", isReloadable: false,
        "The folder with token, ca.crt and namespace")
    package static let kubernetesNamespaces = SettingKey(
        "kubernetes.namespaces", .texts(.name), default: "", isReloadable: false,
        "The namespaces whose documents are followed; empty for the one in kubernetes.dir")

    package static let kubernetesKeys = [kubernetes, kubernetesAPI, kubernetesFolder, kubernetesNamespaces]
}
