import Testing

/// Runs the tests that have this trait one at a time, across all targets. `swift test` runs every target in one process, in parallel.
///
/// Tests with sockets, timers or child processes need that: they share the umask and the environment, and a child of one test would keep
/// the sockets of another open.
public struct Exclusive: SuiteTrait, TestTrait, TestScoping {
    private actor Queue {
        private var isTaken: Bool = false
        private var waiters: [CheckedContinuation<Void, Never>] = []

        func enter() async {
            if isTaken {
                await withCheckedContinuation { waiters.append($0) }
            }
            isTaken = true
        }

        func leave() {
            if waiters.isEmpty {
                isTaken = false
            } else {
                waiters.removeFirst().resume()
            }
        }
    }

    private static let queue: Queue = Queue()

    public var isRecursive: Bool { true }

    public func scopeProvider(for test: Test, testCase: Test.Case?) -> Exclusive? { testCase == nil ? nil : self }

    public func provideScope(for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void) async throws {
        await Self.queue.enter()
        do {
            try await function()
        } catch {
            await Self.queue.leave()
            throw error
        }
        await Self.queue.leave()
    }
}

extension Trait where Self == Exclusive {
    public static var exclusive: Exclusive { Exclusive() }
}
