import Bytes

/// A message from a sentinel's event channels. It is a reason to ask, never the answer.
package struct SentinelEvent: Sendable, Hashable {
    /// The channel, which is the event's name: `+switch-master`, `+odown`, …
    package let name: String
    /// The message without secrets, cut to a maximum length.
    package let details: String
    /// The master concerned; nil for events about the sentinel as a whole, such as `+tilt`.
    package let masterName: String?

    /// All channels for failovers, for the state of servers and sentinels, and for changes to the set of them.
    package static let channels = [
        "+switch-master", "+sdown", "-sdown", "+odown", "-odown", "+new-epoch", "+try-failover", "+elected-leader",
        "+vote-for-leader", "+failover-state-select-slave", "+selected-slave", "+failover-state-send-slaveof-noone",
        "+failover-state-wait-promotion", "+promoted-slave", "+failover-state-reconf-slaves", "+slave-reconf-sent",
        "+slave-reconf-inprog", "+slave-reconf-done", "+failover-detected", "+failover-end", "+failover-end-for-timeout",
        "-failover-abort-not-elected", "-failover-abort-no-good-slave", "-failover-abort-slave-timeout",
        "-failover-abort-master-is-back", "+config-update-from", "+slave", "+convert-to-slave", "+convert-to-master",
        "+fix-slave-config", "+role-change", "-role-change", "+demote-old-slaves", "+sentinel", "+sentinel-address-switch",
        "+sentinel-invalid-addr", "-dup-sentinel", "+reset-master", "+monitor", "-monitor", "+set", "+reboot", "+tilt",
        "-tilt",
    ]

    /// Maximum length kept, in characters; a sentinel's own messages are shorter.
    private static let detailsMax = 512
    private static let publicOptions = ["down-after-milliseconds", "failover-timeout", "parallel-syncs", "quorum", "master-reboot-down-after-period"]

    package init(channel: String, payload: String) {
        let payload = Self.withoutSecrets(payload.prefix(Self.detailsMax), channel: channel)
        name = channel
        details = payload
        let words = payload.split(separator: " ")
        if channel == "+switch-master" {
            masterName = words.first.map(String.init)
        } else if let at = words.firstIndex(of: "@"), at + 1 < words.count {
            masterName = String(words[at + 1])
        } else if words.count >= 2, words[0] == "master" {
            masterName = String(words[1])
        } else {
            masterName = nil
        }
    }

    /// `+set` repeats the arguments of SENTINEL SET, as `master NAME HOST PORT OPTION VALUE`. A value can be a password, or the secret name
    /// of a command, so only those of known options are kept.
    private static func withoutSecrets(_ payload: Substring, channel: String) -> String {
        guard channel == "+set" else { return String(payload) }
        let words = payload.utf8.split(separator: ASCII.space, maxSplits: 5).map { String(decoding: $0, as: UTF8.self) }
        guard words.count == 6, !publicOptions.contains(words[4].lowercased()) else { return String(payload) }
        return words.dropLast().joined(separator: " ") + " ***"
    }

    /// The address of the master concerned, if the event has one; for a switch, that of the old master.
    package var masterAddress: Endpoint? {
        let words = details.split(separator: " ")
        if name == "+switch-master" {
            return words.count >= 3 ? Endpoint(host: String(words[1]), port: UInt16(words[2]) ?? 0) : nil
        }
        // `master NAME HOST PORT` has the same places as `@ NAME HOST PORT`.
        guard let at = words.first == "master" ? 0 : words.firstIndex(of: "@"), at + 3 < words.count else { return nil }
        return Endpoint(host: String(words[at + 2]), port: UInt16(words[at + 3]) ?? 0)
    }

    /// The replica that the event is about; nil if it is about something else.
    package var replica: Endpoint? {
        let words = details.split(separator: " ")
        guard words.count >= 4, words[0] == "slave", let port = UInt16(words[3]), port > 0 else { return nil }
        return Endpoint(host: String(words[2]), port: port)
    }

    /// Whether the event means that the master is in trouble or being replaced.
    package var isSignOfTrouble: Bool {
        switch name {
        case "+odown", "+try-failover", "+elected-leader", "+failover-state-select-slave", "+selected-slave", "+failover-state-send-slaveof-noone",
            "+failover-state-wait-promotion", "+promoted-slave", "+failover-detected", "+switch-master", "+config-update-from":
            true
        case "+sdown", "+role-change", "-role-change", "+reboot": details.hasPrefix("master ")
        default: false
        }
    }
}
