import Logging
import Logs
import Observability

/// A log of requests (`log.access`).
extension LoopContext {
    /// Applies the settings.
    package func beginAccessLog() {
        accessLog = settings.log.requestsMax > 0 ? LinePace(linesMax: settings.log.requestsMax, milliseconds: 1000) : nil
    }

    /// Logs one request, unless there were too many in this second.
    ///
    /// - Parameters:
    ///   - words: the command's name and its key, if any. The key is shortened or hidden.
    ///   - status: of an HTTP response.
    ///   - forwarded: the client's address, if a proxy has named it.
    package func logAccess(_ client: ClientFacts, _ words: [String], _ microseconds: Int, status: Int? = nil, forwarded: String? = nil) {
        guard accessLog?.takes(now: loop.nowMilliseconds) == true else { return }
        let name = words.first?.uppercased() ?? ""
        let command = words.count > 1 && settings.admin.hidesKeys != true ? name + " " + ShownKey.beginning(words[1]) : name
        var metadata: Logger.Metadata = ["front": "\(client.front)", "peer": "\(client.address)", "command": "\(command)", "us": "\(microseconds)"]
        if !client.user.isEmpty { metadata["user"] = "\(client.user)" }
        metadata.name(forwarded: forwarded)
        if let status { metadata["status"] = "\(status)" }
        log.notice("request", metadata: metadata)
    }
}
