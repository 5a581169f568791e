import EventLoop

/// Large work that is postponed to the loop's next turn, so that it does not hold up all other clients.
public struct PostponedWork {
    /// How long a turn may last before large work waits for the next; microseconds.
    static let turnMicrosecondsMax = 5000
    /// Size from which on a request is large, in bytes.
    public static let largeBytes = 16 << 10

    var actions: [() -> Void] = []
    var timer: LoopTimer?
}

extension LoopContext {
    /// Whether the current turn has lasted so long that large work should wait.
    public var isTurnLong: Bool { MonotonicClock.nowMicroseconds() &- loop.turnStamp > PostponedWork.turnMicrosecondsMax }

    /// Runs `action` in the next turn.
    public func postpone(_ action: @escaping () -> Void) {
        postponed.actions.append(action)
        guard postponed.timer == nil else { return }
        postponed.timer = LoopTimer(loop, milliseconds: 0) { [unowned self] in
            postponed.timer = nil
            for action in exchange(&postponed.actions, with: []) { action() }
        }
    }
}
