import CLibevent
import Glibc

/// A process started to replace this one: the same program, as its file is now, with the same arguments. It receives the
/// listening sockets, so no connection is refused and none waiting in a backlog is lost. This process keeps serving until the
/// successor reports that it serves.
public final class SuccessorProcess {
    /// Result of the start.
    public enum Outcome {
        /// With the channel to it.
        case serves(ProcessChannel)
        /// The successor ended or did not serve in time; with the reason.
        case failed(String)
    }

    private let process: ChildProcess
    private let loop: EventLoop
    private var channel: ProcessChannel?
    /// The reason that the successor has given for not serving.
    private var refusal: String?
    private var deadline: LoopTimer?
    private var done: ((Outcome) -> Void)?
    public var processID: Int32 { process.processID }

    /// - Parameters:
    ///   - sockets: the listening sockets to pass on.
    ///   - note: see ``Predecessor/note``.
    ///   - timeoutMilliseconds: how long the successor may take until it serves.
    ///   - done: called once, on the loop, never before this initialiser has returned.
    /// - Throws: ``IOError`` if the process cannot be started.
    public init(_ loop: EventLoop, _ sockets: [ListeningSocket], note: String, timeoutMilliseconds: Int, _ done: @escaping (Outcome) -> Void)
        throws(IOError)
    {
        var ends: [Int32] = [-1, -1]
        guard mg_message_pair(&ends) == 0 else { throw IOError("socketpair", errno) }
        defer { close(ends[1]) }
        do throws(IOError) {
            process = try ChildProcess(
                CommandLine.arguments, descriptors: sockets.map(\.fd) + [ends[1]],
                variables: [
                    "LISTEN_FDS": "\(sockets.count)", "LISTEN_PID": nil, "LISTEN_FDNAMES": nil, InheritedSockets.predecessorVariable: "\(getpid())",
                    InheritedSockets.noteVariable: note,
                ], hasOwnGroup: false)
        } catch {
            close(ends[0])
            throw error
        }
        self.loop = loop
        self.done = done
        channel = ProcessChannel(loop, descriptor: ends[0])
        channel?.received = { [weak self] in self?.received($0) }
        channel?.closed = { [weak self] in self?.channelClosed() }
        deadline = LoopTimer(loop, milliseconds: timeoutMilliseconds) { [unowned self] in
            process.signal(SIGTERM)
            end(.failed("it did not serve within \(timeoutMilliseconds) ms"))
        }
    }

    private func received(_ message: String) {
        if message == ProcessChannel.serves, let channel {
            end(.serves(channel))
        } else {
            refusal = message
        }
    }

    private func channelClosed() {
        // Usually the successor has exited. Its exit code is available a moment later.
        deadline = LoopTimer(loop, milliseconds: 100) { [unowned self] in
            let ending = process.exitCode.map { "it exited with \($0); see its log" }
            end(.failed(refusal ?? ending ?? "it gave up"))
        }
    }

    /// Ends the successor, unless it already serves.
    public func giveUp() {
        guard done != nil else { return }
        process.signal(SIGTERM)
        end(.failed("it is wanted no more"))
    }

    private func end(_ outcome: Outcome) {
        channel = nil
        deadline = nil
        guard let done = done.take() else { return }
        loop.retire(self)
        done(outcome)
    }
}
