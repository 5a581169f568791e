import CLibevent
import Glibc

/// An operating-system thread.
public enum SystemThread {
    private final class Body {
        let run: @Sendable () -> Void
        init(_ run: @escaping @Sendable () -> Void) { self.run = run }
    }

    /// Starts a thread that runs `body` and ends.
    ///
    /// - Throws: ``IOError`` if the thread cannot be created.
    @discardableResult
    public static func start(_ body: @escaping @Sendable () -> Void) throws(IOError) -> pthread_t {
        var thread = pthread_t()
        let context = Unmanaged.passRetained(Body(body))
        let code = pthread_create(
            &thread, nil,
            { context in
                if let context { CrashReport.withStack(Unmanaged<Body>.fromOpaque(context).takeRetainedValue().run) }
                return nil
            }, context.toOpaque())
        guard code == 0 else {
            context.release()
            throw IOError("pthread_create", code)
        }
        return thread
    }
}

/// A thread that runs one ``EventLoop`` with one resident object. The resident is created, used and released on that thread only.
public final class LoopThread<Resident: AnyObject>: Sendable {
    /// Delivers closures to the resident from any thread.
    public let mailbox: Mailbox<Resident>
    private let thread: pthread_t

    /// Starts the thread. `make` runs on it before the loop's first turn, and `failed` if an error is thrown.
    ///
    /// - Throws: ``IOError`` if the thread cannot be started.
    public init(
        name: String, _ make: @escaping @Sendable (EventLoop, Mailbox<Resident>) throws -> Resident,
        failed: @escaping @Sendable (any Error) -> Void
    ) throws(IOError) {
        let mailbox = try Mailbox<Resident>()
        self.mailbox = mailbox
        thread = try SystemThread.start {
            do {
                let loop = try EventLoop()
                let resident = try make(loop, mailbox)
                let delivery = mailbox.deliver(to: resident, on: loop)
                withExtendedLifetime((resident, delivery)) { loop.run() }
            } catch {
                failed(error)
            }
            mailbox.closeDoor()
        }
        mg_name_thread(thread, String(name.prefix(15)))
    }

    /// Waits until the thread has ended.
    public func join() { pthread_join(thread, nil) }
}

/// Knows the ``Simulator`` of each thread. Optimised builds have none, and so pay nothing for asking.
enum Simulation {
    #if DEBUG
        private static let key: pthread_key_t = {
            var key = pthread_key_t()
            let code = pthread_key_create(&key, nil)
            precondition(code == 0, "Cannot create a thread-local key")
            return key
        }()

        private final class Slot {
            let simulator: any Simulator
            init(_ simulator: any Simulator) { self.simulator = simulator }
        }

        static var current: (any Simulator)? {
            pthread_getspecific(key).map { Unmanaged<Slot>.fromOpaque($0).takeUnretainedValue().simulator }
        }

        /// Runs `body` with `simulator` in place of the system.
        static func run<Result>(_ simulator: any Simulator, _ body: () throws -> Result) rethrows -> Result {
            let slot = Slot(simulator)
            pthread_setspecific(key, Unmanaged.passUnretained(slot).toOpaque())
            defer { withExtendedLifetime(slot) { _ = pthread_setspecific(key, nil) } }
            return try body()
        }
    #else
        @inline(__always) static var current: (any Simulator)? { nil }
    #endif
}
