import Glibc

/// The limits of the process's cgroup, as set for a container.
///
/// Source: https://docs.kernel.org/admin-guide/cgroup-v2.html (memory.max, cpu.max); for version 1, memory.limit_in_bytes and cpu.cfs_quota_us.
public struct ControlGroup {
    /// Values from here on mean no limit.
    private static let unlimitedBytes = 1 << 50

    private let read: (_ path: String) -> String

    public init() { read = Self.text(of:) }

    /// - Parameter read: returns the text of a file; empty if it cannot be read.
    init(read: @escaping (_ path: String) -> String) { self.read = read }

    /// The limit in bytes; nil if there is none or it cannot be read.
    public var memoryBytesMax: Int? {
        let paths = directories(of: "memory").flatMap { ["\($0)/memory.max", "\($0)/memory.limit_in_bytes"] }
        return paths.compactMap { numbers(in: $0).first ?? nil }.filter { (1..<Self.unlimitedBytes).contains($0) }.min()
    }

    /// The number of cores that the quota and the affinity allow, rounded up; nil if neither can be read.
    var coresMax: Int? {
        let quotas = directories(of: "cpu").flatMap { directory in
            [numbers(in: "\(directory)/cpu.max"), numbers(in: "\(directory)/cpu.cfs_quota_us") + numbers(in: "\(directory)/cpu.cfs_period_us")]
        }
        let counts = quotas.compactMap { pair -> Int? in
            guard pair.count == 2, let quota = pair[0], let period = pair[1], quota > 0, period > 0 else { return nil }
            return (quota - 1) / period + 1
        }
        let mask = read("/proc/self/status").split(separator: "\n").first { $0.hasPrefix("Cpus_allowed:") }?.dropFirst("Cpus_allowed:".count)
        let allowed = (mask ?? "").compactMap(\.hexDigitValue).reduce(0) { $0 + $1.nonzeroBitCount }
        return (counts + [allowed]).filter { $0 > 0 }.min()
    }

    /// Returns the directories that may hold a limit: of the group as seen from inside the container, and of each of its ancestors.
    private func directories(of controller: Substring) -> [String] {
        var paths = ["/sys/fs/cgroup", "/sys/fs/cgroup/\(controller)"]
        for line in read("/proc/self/cgroup").split(separator: "\n") {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3, fields[2].hasPrefix("/") else { continue }
            let isUnified = fields[1].isEmpty
            guard isUnified || fields[1].split(separator: ",").contains(controller) else { continue }
            var group = String(fields[2])
            while group.count > 1 {
                paths.append(isUnified ? "/sys/fs/cgroup\(group)" : "/sys/fs/cgroup/\(controller)\(group)")
                group = String(group.prefix(upTo: group.lastIndex(of: "/") ?? group.startIndex))
            }
        }
        return paths
    }

    /// Returns the words of a file as numbers, with nil for a word such as `max`.
    private func numbers(in path: String) -> [Int?] { read(path).split(whereSeparator: \.isWhitespace).map { Int($0) } }

    private static func text(of path: String) -> String { String(decoding: (try? BoundedFile.read(path))?.prefix(16_384) ?? [], as: UTF8.self) }
}
