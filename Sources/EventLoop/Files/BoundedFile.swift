import Glibc

/// Reads whole files of limited size.
public enum BoundedFile {
    public static let bytesMax = 16 << 20

    /// Why a file was not read, as a system message.
    public struct Failure: Error, CustomStringConvertible {
        public let description: String

        init(_ description: String) { self.description = description }
        /// Creates the failure for an `errno`.
        init(code: Int32) { description = strerror(code).map { String(cString: $0) } ?? "error \(code)" }
    }

    /// The most files of a folder.
    private static let filesMax = 10_000

    /// Returns the names of the files in the folder at `path` that are not hidden; nil if it is a file. Pipes and devices are left out, because
    /// reading one may never end.
    public static func names(in path: String) throws(Failure) -> [String]? {
        guard let folder = opendir(path) else {
            if errno == ENOTDIR { return nil }
            throw Failure(code: errno)
        }
        defer { closedir(folder) }
        var names: [String] = []
        while let entry = readdir(folder) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) { $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) } }
            if !name.hasPrefix("."), isRegular("\(path)/\(name)") { names.append(name) }
            guard names.count <= filesMax else { throw Failure("holds more than \(filesMax) files") }
        }
        return names
    }

    public static func isRegular(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    /// Returns the content of the file at `path`, which may have at most ``bytesMax``.
    public static func read(_ path: String) throws(Failure) -> [UInt8] {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw Failure(code: errno) }
        defer { close(file) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = Glibc.read(file, &chunk, chunk.count)
            if count < 0 {
                if errno == EINTR { continue }
                throw Failure(code: errno)
            }
            if count == 0 { return bytes }
            guard bytes.count + count <= bytesMax else { throw Failure("larger than \(bytesMax) bytes") }
            bytes += chunk[..<count]
        }
    }
}
