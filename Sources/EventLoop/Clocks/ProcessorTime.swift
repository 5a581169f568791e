import Glibc

/// How much a processor has worked.
public enum ProcessorTime {
    /// Returns the CPU time of the calling thread since its start, in microseconds.
    public static func ofThread() -> Int {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return time.tv_sec &* 1_000_000 &+ time.tv_nsec / 1000
    }
}
