import Glibc

/// Tests that draw new seeds each time. They can fail without any change to the code, so only `make soak` runs them.
public enum Soak {
    public static var isOn: Bool { getenv("NEW_SEEDS") != nil }
}
