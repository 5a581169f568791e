import Testing

extension Trait where Self == ConditionTrait {
    /// For the suites that run a ``World``.
    static var simulated: ConditionTrait {
        #if DEBUG
            .enabled(if: true)
        #else
            .disabled("only a debug build can run on a virtual clock")
        #endif
    }
}
