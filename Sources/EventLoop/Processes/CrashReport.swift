import Bytes
import CCrashReport

/// Writes the version, the signal and a backtrace to standard error when the process crashes. The process then ends by that signal.
///
/// The report holds only addresses of code. That of Swift's runtime shows registers and memory, and so could show keys and passwords.
public enum CrashReport {
    private static let stackBytes = 64 << 10

    /// Begins to report crashes. Call it on the main thread.
    ///
    /// - Parameter program: the name and the version.
    public static func install(program: String) {
        // The sanitizer's own report says more.
        guard !AddressSanitizer.isActive else { return }
        mg_crash_use_stack(UnsafeMutableRawPointer.allocate(byteCount: stackBytes, alignment: 16), stackBytes)
        mg_crash_install(program)
    }

    /// Sends the report to `file`, for a process that has no standard error.
    public static func redirect(to file: LogFile) { mg_crash_write_to(file.fd) }

    /// Runs the `body` of a thread with a second stack, without which an overflow of the first one could not be reported.
    static func withStack(_ body: () -> Void) {
        guard !AddressSanitizer.isActive else { return body() }
        let stack = UnsafeMutableRawPointer.allocate(byteCount: stackBytes, alignment: 16)
        mg_crash_use_stack(stack, stackBytes)
        body()
        mg_crash_use_stack(nil, 0)
        stack.deallocate()
    }
}
