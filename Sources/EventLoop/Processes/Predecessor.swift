import Glibc

/// The process that this one replaces. It accepts connections until ``tellReady(_:)``.
public final class Predecessor {
    public let processID: Int32
    /// What it has left for this process to check; nil if it is of a release without a ``ProcessChannel``.
    public let note: String?
    private var descriptor: Int32?

    init(processID: Int32, descriptor: Int32, note: String?) {
        self.processID = processID
        self.descriptor = descriptor
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        // An earlier release passes a pipe, and may pass on the note of its own predecessor.
        var status = stat()
        let isSocket = fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFSOCK
        self.note = isSocket ? note ?? "" : nil
    }

    deinit { if let descriptor { close(descriptor) } }

    /// It has started this process, which gets another parent when it ends.
    public var isRunning: Bool { getppid() == processID }

    /// Makes it read its configuration again, without a report of the outcome.
    public func signalReload() { if isRunning { kill(processID, SIGHUP) } }

    /// Tells the predecessor that this process serves. Returns the channel to it, if it has one.
    public func tellReady(_ loop: EventLoop) -> ProcessChannel? {
        guard let descriptor = descriptor.take() else { return nil }
        guard note != nil else {
            _ = write(descriptor, ProcessChannel.serves, 1)
            close(descriptor)
            return nil
        }
        let channel = ProcessChannel(loop, descriptor: descriptor)
        channel.send(ProcessChannel.servesAndStays)
        return channel
    }

    /// Tells the predecessor why this process will not serve.
    public func decline(_ reason: String) {
        guard note != nil, let descriptor else { return }
        _ = write(descriptor, reason, reason.utf8.count)
    }
}
