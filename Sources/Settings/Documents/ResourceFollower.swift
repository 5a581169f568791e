import Bytes
import FoundationEssentials

/// The kind of objects that a follower asks the API server of Kubernetes for.
package struct FollowedResource: Hashable, Sendable {
    package let kind: String
    /// The path of the list, with the namespace.
    package let path: String
    /// The only object that is wanted; nil for all.
    package let name: String?

    private static let groups = [
        ("RedisService", "/apis/redis.aeraki.io/v1alpha1", "redisservices"),
        ("RedisDestination", "/apis/redis.aeraki.io/v1alpha1", "redisdestinations"),
        ("Service", "/api/v1", "services"), ("EndpointSlice", "/apis/discovery.k8s.io/v1", "endpointslices"),
    ]

    /// What is followed in each namespace.
    package static func all(in namespace: String) -> [Self] {
        groups.map { Self(kind: $0.0, path: "\($0.1)/namespaces/\(namespace)/\($0.2)", name: nil) }
    }

    /// One Secret, so that the rights of the process can be limited to those that are needed.
    package static func secret(_ name: String, in namespace: String) -> Self {
        Self(kind: "Secret", path: "/api/v1/namespaces/\(namespace)/secrets", name: name)
    }
}

/// Follows the objects of one kind, as the API server tells them: a list in pages, then a watch for changes from its version on. Knows no
/// socket and no clock.
///
///     listing ──last page──▶ watching ──the watch ends──▶ watching from the last version
///        ▲                      └──410 Gone, or an unreadable event ─┐
///        └───────────────────────────────────────────────────────────┘
///
/// Until a list is complete, the former objects stay. So rules never lapse. Watches that end at once are repeated ever more slowly.
///
/// Source: https://kubernetes.io/docs/reference/using-api/api-concepts/#efficient-detection-of-changes
package struct ResourceFollower: Sendable {
    /// What to do once a response has ended.
    package enum Next: Equatable, Sendable {
        case askNow
        case askLater(milliseconds: Int)
    }

    private enum Phase: Sendable {
        /// - Parameter token: where the next page begins; empty for the first one.
        case listing(token: String)
        case watching
    }

    private static let pageSize = 500
    private static let lineBytesMax = 16 << 20
    private static let pauseMilliseconds = 800
    private static let pauseMillisecondsMax = 30_000
    /// How long to wait for a kind that does not exist, or may not be read.
    private static let deniedMilliseconds = 5000
    /// A watch that lasts so long has worked.
    private static let briefWatchMilliseconds = 1000
    private static let limits = ParsedDocument.Limits(bytes: 64 << 20, nodes: 5_000_000, depth: 256)

    package let resource: FollowedResource
    private var phase = Phase.listing(token: "")
    private var version = ""
    private var listed: [KubernetesObject.Identity: KubernetesObject] = [:]
    package private(set) var objects: [KubernetesObject.Identity: KubernetesObject] = [:]
    /// Whether the objects are known, or known to be none of ours.
    package private(set) var isKnown = false
    /// Whether they are unknown because they may not be read.
    package private(set) var isForbidden = false
    /// Why the last question failed; nil if it did not.
    package private(set) var trouble: String?
    private var status = 200
    private var retryAfter: Int?
    private var body: [UInt8] = []
    private var failureCount = 0
    /// When the response began, in monotonic milliseconds.
    private var beganAt = 0
    /// How many watches in a row were brief.
    private var briefCount = 0
    /// Whether the watch has to begin anew from a list.
    package private(set) var isExpired = false

    package init(_ resource: FollowedResource) { self.resource = resource }

    package var isWatching: Bool { if case .watching = phase { true } else { false } }

    /// Returns the target of the next request.
    ///
    /// - Parameter seconds: how long a watch may last.
    package func target(watchSeconds seconds: Int) -> String {
        let parameters: KeyValuePairs<String, String> =
            switch phase {
            case .listing(let token): ["limit": "\(Self.pageSize)", "fieldSelector": selector, "continue": token]
            case .watching:
                [
                    "watch": "true", "allowWatchBookmarks": "true", "timeoutSeconds": "\(seconds)", "resourceVersion": version,
                    "fieldSelector": selector,
                ]
            }
        var target: URLComponents = URLComponents()
        target.queryItems = parameters.filter { !$0.value.isEmpty }.map { URLQueryItem(name: $0.key, value: $0.value) }
        // The server would read a plus as a space.
        return resource.path + "?" + (target.percentEncodedQuery ?? "").replacing("+", with: "%2B")
    }

    private var selector: String { resource.name.map { "metadata.name=\($0)" } ?? "" }

    /// - Parameter now: monotonic milliseconds.
    package mutating func began(status: Int, retryAfter: Int?, now: Int) {
        (self.status, self.retryAfter, body, beganAt) = (status, retryAfter, [], now)
    }

    /// Takes a part of a body. Returns whether the objects have changed.
    package mutating func received(_ bytes: [UInt8]) -> Bool {
        body += bytes
        guard isWatching, status == 200 else {
            if body.count > Self.limits.bytes { isExpired = true }
            return false
        }
        var isChanged = false
        if let last = bytes.lastIndex(of: ASCII.lineFeed) {
            let end = body.count - bytes.count + last
            for line in body[..<end].split(separator: ASCII.lineFeed) where !isExpired && eventReceived(Array(line)) { isChanged = true }
            body.removeFirst(end + 1)
            if !isExpired { trouble = nil }
        }
        if body.count > Self.lineBytesMax { isExpired = true }
        return isChanged
    }

    /// Handles the end of a response. Returns whether the objects have changed, and what to do next.
    package mutating func ended(jitter: Double, now: Int) -> (isChanged: Bool, next: Next) {
        defer { body = [] }
        guard status == 200 else { return refused(jitter: jitter) }
        if isWatching { return (false, resumed(jitter: jitter, lasted: now - beganAt)) }
        // To take any other answer for an empty list would drop every password.
        guard let page = Self.tree(body), page.members.contains(where: { $0.key == "items" }) else {
            return (false, failed("an unreadable list", jitter: jitter))
        }
        for item in page["items"]?.items ?? [] {
            if let object = KubernetesObject(item, file: "kubernetes", kind: resource.kind) { listed[object.identity] = object }
        }
        version = page["metadata"]?["resourceVersion"]?.text ?? ""
        if let token = page["metadata"]?["continue"]?.text, !token.isEmpty {
            if case .listing(token) = phase { return (false, failed("a list without an end", jitter: jitter)) }
            phase = .listing(token: token)
            return (false, .askNow)
        }
        phase = .watching
        let isChanged = !isKnown || objects.mapValues(\.root) != listed.mapValues(\.root)
        (objects, listed, isKnown, isForbidden, failureCount, trouble) = (listed, [:], true, false, 0, nil)
        return (isChanged, .askNow)
    }

    /// Handles the loss of the connection. A watch goes on from where it was.
    package mutating func lost(_ reason: String, jitter: Double, now: Int) -> Next {
        body = []
        return isExpired && isWatching ? resumed(jitter: jitter, lasted: now - beganAt) : failed(reason, jitter: jitter)
    }

    private static func tree(_ json: [UInt8]) -> YAMLNode? { try? JSONTreeReader.read(json, limits).first?.root }

    private mutating func listAnew() { (phase, listed, isExpired) = (.listing(token: ""), [:], false) }

    /// Decides what follows a watch that has ended, or a version that is gone.
    private mutating func resumed(jitter: Double, lasted milliseconds: Int) -> Next {
        if isExpired { listAnew() }
        (briefCount, failureCount) = (milliseconds < Self.briefWatchMilliseconds ? briefCount + 1 : 0, 0)
        trouble = briefCount > 1 ? "watches of \(resource.path) end at once" : nil
        return briefCount > 1 ? Self.pause(after: briefCount - 2, jitter: jitter) : .askNow
    }

    private mutating func failed(_ reason: String, jitter: Double) -> Next {
        if !isWatching || isExpired { listAnew() }
        trouble = reason
        failureCount += 1
        return Self.pause(after: failureCount - 1, jitter: jitter)
    }

    private static func pause(after count: Int, jitter: Double) -> Next {
        .askLater(milliseconds: Int(Double(min(pauseMillisecondsMax, pauseMilliseconds << min(count, 6))) * (0.75 + jitter / 2)))
    }

    private mutating func refused(jitter: Double) -> (isChanged: Bool, next: Next) {
        switch status {
        case 410:
            isExpired = true
            return (false, resumed(jitter: jitter, lasted: 0))
        case 403:
            let reason = "no right to read \(resource.path)\(resource.name.map { "/\($0)" } ?? "")"
            listAnew()
            // An API server that is starting refuses for a moment what it allows.
            if isKnown, trouble != reason { return (false, failed(reason, jitter: jitter)) }
            defer { (isKnown, isForbidden, trouble) = (false, true, reason) }
            return (!isForbidden, .askLater(milliseconds: Self.deniedMilliseconds))
        case 404:
            // The rest works without it.
            listAnew()
            defer { (isKnown, isForbidden, trouble) = (true, false, "there is no \(resource.path)") }
            return (!isKnown, .askLater(milliseconds: Self.deniedMilliseconds))
        case 429, 503:
            let next = failed("status \(status)", jitter: jitter)
            guard let retryAfter, case .askLater(let pause) = next else { return (false, next) }
            return (false, .askLater(milliseconds: max(pause, min(retryAfter, 60) * 1000)))
        default: return (false, failed("status \(status)", jitter: jitter))
        }
    }

    /// Handles one event of a watch. Returns whether the objects have changed.
    private mutating func eventReceived(_ line: [UInt8]) -> Bool {
        guard let event = Self.tree(line), let type = event["type"]?.text, let root = event["object"] else {
            isExpired = !line.allSatisfy(InputText.isBlank)
            return false
        }
        guard type != "ERROR" else {
            isExpired = true
            return false
        }
        if let version = root["metadata"]?["resourceVersion"]?.text { self.version = version }
        guard type != "BOOKMARK", let object = KubernetesObject(root, file: "kubernetes", kind: resource.kind) else { return false }
        let former = objects[object.identity]
        objects[object.identity] = type == "DELETED" ? nil : object
        return former?.root != objects[object.identity]?.root
    }
}
