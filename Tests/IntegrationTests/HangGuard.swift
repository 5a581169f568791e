import Foundation
import Testing

/// Ends the test process if one test takes longer than ``secondsMax``, and names that test. A time limit cannot end a test that blocks.
struct HangGuard: SuiteTrait, TestTrait, TestScoping {
    static let secondsMax = 300

    var isRecursive: Bool { true }

    func scopeProvider(for test: Test, testCase: Test.Case?) -> HangGuard? { testCase == nil ? nil : self }

    func provideScope(for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void) async throws {
        let ended = DispatchSemaphore(value: 0)
        defer { ended.signal() }
        Thread.detachNewThread {
            guard ended.wait(timeout: .now() + .seconds(Self.secondsMax)) == .timedOut else { return }
            FileHandle.standardError.write(Data("The test \(test.id) has not ended within \(Self.secondsMax) s, so the run ends.\n".utf8))
            exit(EXIT_FAILURE)
        }
        try await function()
    }
}

extension Trait where Self == HangGuard {
    static var endedIfItHangs: HangGuard { HangGuard() }
}
