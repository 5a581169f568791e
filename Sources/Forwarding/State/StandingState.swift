import Bytes

/// What a client has turned on until further notice, as Redis has confirmed it. Each new link of the client gets all of it first.
struct StandingState: ~Copyable {
    /// All options but the tracking, whose requests differ from server to server.
    var options = LinkOptions()
    var tracking: TrackingRequest?
    /// Whether another client has redirected its invalidations to this one.
    var isRedirectionTarget: Bool = false
    /// As Redis counts them.
    var subscriptions = SubscriptionCounts()
    private var names = LinkState()
    private var heldNames = HeldBytes()
    /// Whether the name of a subscription could not be kept.
    private(set) var lacksNames: Bool = false

    var isSubscribed: Bool { !subscriptions.isEmpty }
    var isEmpty: Bool { !isSubscribed && tracking == nil && options.isEmpty && !isRedirectionTarget }
    var topics: [ChannelTopic] { names.topics }
    var keptBytes: Int { names.keptBytes }

    /// Whether the client may get the invalidations of other clients, which must find it on its next link.
    var listensToInvalidations: Bool { isRedirectionTarget || names.isSubscribed(to: ChannelTopic(kind: .channel, name: TrackingRequest.channel)) }

    /// All that a new link must be given.
    var wanted: LinkState {
        var wanted = names
        wanted.options = options
        wanted.options.tracking = tracking?.requests
        return wanted
    }

    /// Notes the name of a subscription that has begun or ended, after ``subscriptions`` has counted it.
    ///
    /// - Parameter name: nil if it is not known.
    mutating func confirmed(_ kind: SubscriptionKind, name: [UInt8]?, isNew: Bool, bytesMax: Int) {
        defer { heldNames.change(to: names.keptBytes) }
        guard isSubscribed else {
            names = LinkState()
            lacksNames = false
            return
        }
        guard let name else {
            lacksNames = true
            return
        }
        let topic = ChannelTopic(kind: kind, name: name)
        let isAdded = isNew && !names.isSubscribed(to: topic)
        if isAdded, names.keptBytes + TopicMemory.bytes(of: topic) > bytesMax {
            lacksNames = true
        } else {
            names.clientChanged(topic, isSubscribed: isNew)
        }
    }

    /// Notes one confirmation of an UNSUBSCRIBE without names. The names stay until the last one, so that a new link could confirm the rest.
    mutating func confirmedEndOfAll(_ kind: SubscriptionKind) {
        guard subscriptions[kind] == 0 else { return }
        for topic in topics where topic.kind == kind {
            names.clientChanged(topic, isSubscribed: false)
        }
        heldNames.change(to: names.keptBytes)
        lacksNames = lacksNames && isSubscribed
    }

    /// Counts the subscriptions as a server does that has been given all kept names.
    mutating func countNames() {
        subscriptions = SubscriptionCounts()
        for topic in topics {
            subscriptions[topic.kind] += 1
        }
    }
}
