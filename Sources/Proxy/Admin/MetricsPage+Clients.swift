import Bytes
import Forwarding
import Observability

extension MetricsPage {
    static func appendClients(_ admissions: AdmissionCounts, _ counters: LoopCounters, to page: inout PrometheusText) {
        appendConnections(admissions, counters, to: &page)
        appendMemory(counters, to: &page)
        page.histogram("mastergate_loop_turn_seconds", "Duration of an event loop's turns.", counters.turns)
        appendHTTP(counters, to: &page)
    }

    private static func appendConnections(_ admissions: AdmissionCounts, _ counters: LoopCounters, to page: inout PrometheusText) {
        func perFront(_ count: (Front) -> Int) -> PrometheusText.Samples { Front.allCases.map { ([("listener", $0.name)], count($0)) } }
        page.add("mastergate_client_connections", .gauge, "Connections open now, by front.", perFront { counters.connections[$0] })
        page.add("mastergate_client_connections_total", .counter, "Connections accepted, by front.", perFront { counters.connectionsTotal[$0] })
        page.add(
            "mastergate_client_disconnects_total", .counter, "Connections ended, by front and reason.",
            Front.allCases.flatMap { front in
                CloseReason.allCases.map { ([("listener", front.name), ("reason", $0.rawValue)], counters.closes(front, reason: $0.rawValue)) }
            })
        page.add(
            "mastergate_commands_dropped_total", .counter, "Commands that did not run because their connection ended, by the reason for that end.",
            CloseReason.allCases.map { ([("reason", $0.rawValue)], counters.droppedCommands[$0.rawValue] ?? 0) })
        page.add(
            "mastergate_acl_denied_total", .counter, "Connections and requests refused, by reason.",
            AdmissionCounts.Reason.allCases.flatMap { reason in
                Front.allCases.map { ([("reason", "\(reason.name)_\($0.name)")], admissions.count($0, reason)) }
            } + [
                ([("reason", "password")], counters.authenticationFailures), ([("reason", "rules")], counters.httpForbidden),
                ([("reason", "host")], counters.httpMisdirected),
            ])
        page.add("mastergate_protocol_errors_total", .counter, "Clients disconnected for malformed requests.", counters.protocolErrors)
        page.add("mastergate_surplus_replies_total", .counter, "Replies of Redis that answered no request.", counters.surplusReplies)
        page.add(
            "mastergate_client_output_limit_disconnects_total", .counter, "Clients disconnected because their unread output exceeded the limit.",
            counters.outputLimitDisconnects)
        page.add(
            "mastergate_tls_handshake_failures_total", .counter, "Clients disconnected because their TLS handshake failed or timed out.",
            perFront { counters.handshakesFailed[$0] })
    }

    private static func appendMemory(_ counters: LoopCounters, to page: inout PrometheusText) {
        page.add(
            "mastergate_bytes_total", .counter, "Bytes from and to clients.",
            [([("dir", "in")], counters.bytesFromClients), ([("dir", "out")], counters.bytesToClients)])
        page.add(
            "mastergate_buffer_bytes", .gauge, "Unsent bytes to clients and to Redis.",
            [([("side", "client")], counters.clientBufferBytes), ([("side", "upstream")], counters.allPools.linkBufferBytes)])
        page.add(
            "mastergate_held_bytes", .gauge,
            "Bytes in clients' large buffers, unfinished requests and answers; limited by memory.max.", HeldMemory.bytes)
        page.add(
            "mastergate_memory_refused_total", .counter,
            "Requests and replies refused, and clients disconnected, because memory.max or memory.unfinished was reached.",
            [([("what", "work")], counters.memoryRefusals), ([("what", "client")], counters.memoryEvictions)])
    }

    private static func appendHTTP(_ counters: LoopCounters, to page: inout PrometheusText) {
        page.add(
            "mastergate_http_requests_total", .counter,
            "HTTP responses by status class and format; own are those that the gateway composed itself.",
            (1...5).flatMap { hundreds in
                LoopCounters.HTTPFormat.allCases.map {
                    ([("code", "\(hundreds)xx"), ("format", "\($0)")], counters.httpResponses(hundreds: hundreds, $0))
                }
            })
        page.add("mastergate_http2_connections", .gauge, "HTTP/2 connections open now.", counters.http2Connections)
        page.add("mastergate_http2_connections_total", .counter, "HTTP/2 connections accepted.", counters.http2ConnectionsTotal)
        page.add("mastergate_http2_streams", .gauge, "Requests in progress on HTTP/2 connections, including event streams.", counters.http2Streams)
        page.histogram(
            "mastergate_http_request_duration_seconds",
            "Time from reading an HTTP request to its response. Each loop times one request at a time, and none that may block.",
            counters.httpLatencies)
    }
}
