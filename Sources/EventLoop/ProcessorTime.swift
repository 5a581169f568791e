import Glibc

/// How much the processors have worked, and rested.
public enum ProcessorTime {
    /// Returns the CPU time of the calling thread since its start, in microseconds.
    public static func ofThread() -> Int {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return time.tv_sec &* 1_000_000 &+ time.tv_nsec / 1000
    }

    /// Returns how long all cores of the machine together have been idle, in milliseconds and steps of 10; nil if the system does not tell.
    ///
    /// Source: the second number of /proc/uptime, proc(5). Some sandboxes always give 0.
    public static func idle() -> Int? {
        let file = open("/proc/uptime", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 64) { text in
            let count = max(0, read(file, text.baseAddress, text.count))
            var hundredths = 0
            for byte in text[..<count].drop(while: { $0 != UInt8(ascii: " ") }).prefix(16) where byte &- UInt8(ascii: "0") < 10 {
                hundredths = hundredths * 10 + Int(byte - UInt8(ascii: "0"))
            }
            return hundredths > 0 ? hundredths * 10 : nil
        }
    }
}
