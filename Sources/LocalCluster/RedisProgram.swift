import EventLoop
import Glibc

/// The program of the servers and sentinels that the demo and the tests start.
package enum RedisProgram {
    /// Debian's `redis-tools` has the server's program under this name, without the service that `redis-server` would start.
    private static let disguisedName = "redis-check-rdb"

    /// The variable `REDIS_SERVER` can name another program, such as a newer version or Valkey's.
    package static var name: String { chosenName ?? "redis-server" }

    package static var isInstalled: Bool { location(of: name) != nil || disguisedPath != nil }

    /// Returns the path by which to start a server, or with `--sentinel` a sentinel. It may be a link in `folder`.
    ///
    /// - Throws: ``IOError`` if that link cannot be made.
    package static func path(in folder: TemporaryFolder) throws -> String {
        guard location(of: name) == nil, let disguisedPath else { return name }
        // The program acts by the name under which it is started.
        let link = "\(folder.path)/redis-server"
        guard symlink(disguisedPath, link) == 0 || errno == EEXIST else { throw IOError("link \(link) to \(disguisedPath)", errno) }
        return link
    }

    /// Returns whether a node of a cluster must be told that its bus may go without TLS, as from Redis 8.12 on.
    static func protectsClusterBus(asking folder: TemporaryFolder) throws -> Bool {
        let process: ChildProcess = try ChildProcess([try path(in: folder), "--version"], output: .file("\(folder.path)/version"))
        guard process.wait(milliseconds: 30_000) else { return false }
        let words: [Substring] = try folder.read("version").split(separator: " ")
        let numbers: [Int] = words.first { $0.hasPrefix("v=") }?.dropFirst(2).split(separator: ".").compactMap { Int($0) } ?? []
        return words.first == "Redis" && !numbers.lexicographicallyPrecedes([8, 12])
    }

    private static var chosenName: String? { getenv("REDIS_SERVER").map { String(cString: $0) } }

    private static var disguisedPath: String? {
        guard chosenName == nil, let found = location(of: disguisedName), let absolute = realpath(found, nil) else { return nil }
        defer { free(absolute) }
        return String(cString: absolute)
    }

    private static func location(of program: String) -> String? {
        let folders = getenv("PATH").map { String(cString: $0) }?.split(separator: ":") ?? []
        let paths: [String] = program.utf8.contains(UInt8(ascii: "/")) ? [program] : folders.map { "\($0)/\(program)" }
        return paths.first { (path: String) in access(path, X_OK) == 0 }
    }
}
