import Glibc

/// What only `make soak` runs: random tests at their full length, and those with new seeds, which can fail without a change to the code.
public enum Soak {
    public static var isOn: Bool { getenv("LONG_TESTS") != nil }

    /// Returns how many of `count` random cases run: all of them, or the first fifth.
    public static func share(of count: Int) -> Int { isOn ? count : count / 5 }

    /// Returns how many of `count` fixed seeds run: all of them, or the first quarter with `FEWER_SEEDS=1`, as in `make test` outside CI.
    public static func quickShare(of count: Int) -> Int { getenv("FEWER_SEEDS").map { String(cString: $0) } == "1" ? (count + 3) / 4 : count }
}
