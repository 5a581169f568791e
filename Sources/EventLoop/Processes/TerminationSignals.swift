import Glibc

/// Synchronous handling of SIGINT, SIGTERM and SIGHUP, for a program without an event loop: block them first, then poll.
public enum TerminationSignals {
    private static var both: sigset_t {
        var set = sigset_t()
        sigemptyset(&set)
        sigaddset(&set, SIGINT)
        sigaddset(&set, SIGTERM)
        sigaddset(&set, SIGHUP)
        return set
    }

    /// Blocks the signals, so that they wait for ``arrived(withinMilliseconds:)``. Threads started later inherit the block; a
    /// ``ChildProcess`` does not.
    public static func block() {
        var set = both
        pthread_sigmask(SIG_BLOCK, &set, nil)
    }

    /// Returns whether a signal has arrived; waits for one at most `milliseconds`.
    public static func arrived(withinMilliseconds milliseconds: Int) -> Bool {
        var set = both
        var limit = timespec(tv_sec: milliseconds / 1000, tv_nsec: milliseconds % 1000 * 1_000_000)
        return sigtimedwait(&set, nil, &limit) > 0
    }
}
