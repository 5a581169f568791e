extension SettingKey {
    package static let httpAddress = SettingKey(
        "http.address", flag: "http", .listeners, default: ":7379", isReloadable: false,
        "Where HTTP clients connect: [NAME=]address:port,unix:/path,... or off; NAME is a master, pool or service")
    package static let httpUnixMode = unixMode("http.unix_mode")

    static func unixMode(_ path: String) -> SettingKey {
        SettingKey(path, .fileMode, default: "0770", isReloadable: false, "The file mode of Unix sockets, which decides who may connect")
    }

    package static let httpAllow = SettingKey(
        "http.allow", .ranges, default: "", isReloadable: true, "The networks from which HTTP clients may connect; overrides client.allow")
    package static let httpUser = SettingKey(
        "http.user", .text(.name), default: "", isReloadable: true, "The user name that HTTP clients must log in with; overrides client.user")
    package static let httpPassword = SettingKey(
        "http.password", .secret, default: "", isReloadable: true, "The password that HTTP clients must log in with; overrides client.password")
    package static let httpPasswords = SettingKey(
        "http.passwords", .secrets, default: "", isReloadable: true,
        "Further valid passwords of HTTP clients; overrides client.password and client.passwords")
    package static let httpMaxClients = SettingKey(
        "http.max_clients", .integer(1...SettingBounds.countMax), default: "10000", isReloadable: true, "Maximum number of HTTP connections at a time"
    )
    package static let httpMaxHead = SettingKey(
        "http.max_head", .size(512...1 << 20), default: "80kb", isReloadable: true,
        "Maximum size of a request's headers: request line and header fields")
    package static let httpMaxRequestLine = SettingKey(
        "http.max_request_line", .size(64...1 << 20), default: "64kb", isReloadable: true, "The longest request line")
    package static let httpMaxHeaders = SettingKey(
        "http.max_headers", .integer(1...10_000), default: "100", isReloadable: true, "Maximum number of header fields of a request")
    package static let httpMaxBody = SettingKey(
        "http.max_body", .size(0...SettingBounds.sizeMax), default: "128mb", isReloadable: true, "The longest body of a request")
    package static let httpMaxReply = SettingKey(
        "http.max_reply", .size(1024...SettingBounds.sizeMax), default: "512mb", isReloadable: true,
        "The longest reply of Redis that is sent as an HTTP response")
    package static let httpHeaderTimeout = SettingKey(
        "http.header_timeout", .duration(SettingBounds.wait), default: "10s", isReloadable: true, "How long a request's headers may take to arrive")
    package static let httpIdleTimeout = SettingKey(
        "http.idle_timeout", .duration(SettingBounds.optionalWait), default: "75s", isReloadable: true,
        "How long an HTTP connection may be idle before it is closed; 0 for no timeout")
    package static let httpMaxPipeline = SettingKey(
        "http.max_pipeline", .integer(1...10_000), default: "64", isReloadable: true,
        "Maximum number of unanswered requests of one HTTP/1.1 connection; more wait")

    package static let httpHTTP2 = SettingKey(
        "http.http2", .boolean, default: "true", isReloadable: true,
        "Whether clients may use HTTP/2, with and without TLS; with http.dialect webdis, only if this is set explicitly"
    )
    package static let httpHTTP2Streams = SettingKey(
        "http.http2_streams", .integer(1...SettingBounds.countMax), default: "100", isReloadable: true,
        "Maximum number of unanswered requests of one HTTP/2 connection, including event streams")

    package static let httpConnectionKeys: [SettingKey] = [
        httpAddress, httpUnixMode, httpAllow, httpUser, httpPassword, httpPasswords, httpMaxClients, httpMaxHead, httpMaxRequestLine, httpMaxHeaders,
        httpMaxBody, httpMaxReply, httpHeaderTimeout, httpIdleTimeout, httpMaxPipeline, httpHTTP2, httpHTTP2Streams,
    ]
    static let httpKeys: [SettingKey] = httpConnectionKeys + gatewayKeys + httpTLS.all
}
