import Glibc

/// The monotonic clock for intervals, and the wall clock for people.
public enum MonotonicClock {
    /// Returns milliseconds since a fixed point, from the coarse clock (steps of 1 to 4 ms, no system call).
    public static func nowMilliseconds() -> Int {
        if let simulator = Simulation.current { return simulator.nowMicroseconds / 1000 }
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC_COARSE, &time)
        return time.tv_sec &* 1000 &+ time.tv_nsec / 1_000_000
    }

    /// Returns microseconds since the same point, exactly.
    public static func nowMicroseconds() -> Int {
        if let simulator = Simulation.current { return simulator.nowMicroseconds }
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return time.tv_sec &* 1_000_000 &+ time.tv_nsec / 1000
    }

    /// Returns milliseconds since 1970 by the wall clock.
    public static func wallMilliseconds() -> Int {
        if let simulator = Simulation.current { return simulator.nowMicroseconds / 1000 }
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return time.tv_sec &* 1000 &+ time.tv_nsec / 1_000_000
    }
}
