/// Why the clients of a web server are judged by the web server's address, and not by their own.
public enum ProxyMistake: CaseIterable, Sendable {
    case namesNoClient
    case isUntrusted
}
