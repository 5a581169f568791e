import Access

/// The Kubernetes documents that are read as rules, and what is remembered of them from one reading to the next.
///
/// A document that is wrong does not stop the others. Its last good version stays in force; if there is none, its hosts let nobody in,
/// because it may have asked for a password.
package final class RuleDocuments {
    /// What is wrong with documents. It did not stop the others.
    package private(set) var problems: [SettingsError] = []
    /// What is doubtful about documents that are in force.
    private(set) var warnings: [SettingsError] = []
    /// Whether the documents in Kubernetes are unknown. One of them may ask for a password.
    private(set) var isWaiting = false
    /// Whether documents describe services, and none of them lets anybody in.
    private(set) var isClosed = false
    /// The services that are made from documents, by name.
    private(set) var serviceNames: Set<String> = []
    private(set) var poolNames: Set<String> = []
    /// What Kubernetes has told last.
    package var followed = FollowedObjects()
    private var files = DocumentFiles()
    /// What is wrong with which object.
    private var faults: [KubernetesObject.Identity: String] = [:]
    /// What became of each object in Kubernetes.
    private(set) var verdicts: [DocumentVerdict] = []
    /// The hosts without a document of their own that let everybody in.
    private var openHosts: Set<String> = []
    private var lastGood: [KubernetesObject.Identity: KubernetesObject] = [:]
    /// The service of listeners without a name. It stays the same as long as it exists.
    private var firstService: String?
    /// Nobody knows it.
    private let unknownPassword = Secret((0..<32).map { _ in UInt8.random(in: 1 ... .max) })

    package init() {}

    /// Whether files must be read again soon, even if they do not change.
    var isInDoubt: Bool { files.isInDoubt }

    /// Returns the settings that the documents in a file or folder mean.
    ///
    /// - Parameters:
    ///   - path: nil for no files.
    ///   - isFollowed: whether documents are followed in Kubernetes.
    ///   - resolve: see the setting of that name.
    ///   - names: those by which listeners mean services.
    ///   - servesUnnamed: whether a listener without a name leads to a service of the documents.
    ///   - pools: the pools of the configuration that stand for hosts, by host name.
    func entries(
        at path: String?, isFollowed: Bool, resolve: [String], pools: [String: String], names: [String], servesUnnamed: Bool, _ input: SettingsInput,
        _ errors: inout [SettingsError]
    ) -> [SettingEntry] {
        (problems, faults) = ([], [:])
        isWaiting = isFollowed && (!followed.isComplete || followed.isOutdated)
        let objects =
            isFollowed && !followed.isComplete ? [] : (path.map { files.read($0, input, problems: &problems, &errors) } ?? []) + followed.objects
        (warnings, problems) = (problems.filter(\.isWarning), problems.filter { !$0.isWarning })
        let hosts = KnownHosts(objects, ServiceAddresses(objects.filter { $0.fault == nil }, resolve: resolve, &errors))
        var rules = DocumentRules(hosts, pools: pools, unknownPassword: unknownPassword, formerOpenHosts: openHosts)
        (rules.closesAllHosts, rules.closesNewHosts) = (isWaiting, files.hidesDocuments)
        add(objects, to: &rules)
        let describedServices = rules.serviceNames
        rules.addRemainingHosts()
        // In Kubernetes every name can be a host, and documents may still come.
        rules.addHosts(names.isEmpty && isFollowed && rules.serviceNames.isEmpty ? ["redis"] : names, unknownToo: isFollowed)
        warnings += rules.warnings(about: names)
        if firstService.map(rules.serviceNames.contains) != true { firstService = rules.serviceNames.min() }
        if servesUnnamed, let first = firstService, let described = describedServices.min(), rules.closeUnlessNamed(first, by: names) {
            let message =
                "an address without a name leads to \(first), which no RedisService describes, so it lets nobody in. "
                + "Write \(described)=ADDRESS for the RedisService, or \(first)=ADDRESS for that host"
            warnings.append(.warning(.standard, key: SettingKey.listenAddress.path, message))
        }
        for (object, error) in rules.problems {
            problems.append(error)
            faults[object] = "\(error.message)"
        }
        verdicts = followed.objects.compactMap { DocumentVerdict($0, problem: faults[$0.identity]) }
        (serviceNames, poolNames, openHosts) = (rules.serviceNames, rules.poolNames, rules.openHosts)
        isClosed = !serviceNames.isEmpty && rules.closedCount == serviceNames.count
        let present = Set(objects.map(\.identity))
        lastGood = lastGood.filter { present.contains($0.key) }
        let isFirst = { [firstService] (entry: SettingEntry) in entry.key.scope.map { $0.kind == .services && $0.name == firstService } == true }
        return rules.entries.filter(isFirst) + rules.entries.filter { !isFirst($0) }
    }

    private func add(_ objects: [KubernetesObject], to rules: inout DocumentRules) {
        // Other Secrets are none of our business.
        let secrets = Set((objects + lastGood.values).compactMap(\.secret))
        for object in objects where secrets.contains(object.identity) {
            use(object) { value, _ throws(DocumentFault) in rules.add(value, try SecretDocument(value)) }
        }
        for object in objects where ["Service", "EndpointSlice"].contains(object.identity.kind) {
            if let fault = object.fault { warnings.append(object.warning(fault)) }
        }
        for object in objects where object.identity.kind == "RedisDestination" {
            use(object) { value, warnings throws(DocumentFault) in rules.add(value, try RedisDestinationDocument(value, warnings)) }
        }
        for object in objects where object.identity.kind == "RedisService" {
            let isUsed = use(object) { value, warnings throws(DocumentFault) in rules.add(value, try RedisServiceDocument(value, warnings)) }
            if !isUsed { rules.close(RedisServiceDocument.hosts(of: object), of: object) }
        }
    }

    /// Takes an object, or its last good version. Returns false if there is none.
    @discardableResult
    private func use(_ object: KubernetesObject, _ body: (KubernetesObject, DocumentMessage.Warnings) throws(DocumentFault) -> Void) -> Bool {
        let doubts = DocumentMessage.Warnings()
        defer { warnings += doubts.all.map(object.warning) }
        do throws(DocumentFault) {
            if let fault = object.fault { throw fault }
            try body(object, doubts)
            lastGood[object.identity] = object
            return true
        } catch {
            problems.append(object.error(error))
            faults[object.identity] = "\(error.field): \(error.message)"
            guard let former = lastGood[object.identity] else { return false }
            return (try? body(former, DocumentMessage.Warnings())) != nil
        }
    }
}
