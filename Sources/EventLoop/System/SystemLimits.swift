import CLibevent
import Glibc

/// Limits of the machine and the process, as needed at startup.
public enum SystemLimits {
    /// Number of processor cores that the process may use.
    public static var coreCount: Int { max(1, min(Int(sysconf(Int32(_SC_NPROCESSORS_ONLN))), ControlGroup().coresMax ?? .max)) }

    /// Raises the soft limit on open files to the hard limit. Returns the limit then in force.
    @discardableResult
    public static func raiseFileLimit() -> Int { Int(clamping: mg_raise_file_limit()) }

    /// Makes a write to a closed connection fail with an error instead of killing the process.
    public static func ignoreBrokenPipes() { signal(SIGPIPE, SIG_IGN) }
}

/// Versions of the libraries in use.
public enum LibraryVersions {
    /// libevent's version, as `2.1.12-stable`.
    public static var libevent: UnsafePointer<CChar> { event_get_version() }
    /// OpenSSL's version, as `OpenSSL 3.0.17 1 Jul 2025`.
    public static var openSSL: UnsafePointer<CChar> { TLSClientContext.libraryVersion }
}
