import Glibc

/// The process that this one replaces. It accepts connections until ``tellReady(_:)``.
public final class Predecessor {
    public let processID: Int32
    /// What it has left for this process to check.
    public let note: String
    private var descriptor: Int32?

    init(processID: Int32, descriptor: Int32, note: String) {
        self.processID = processID
        self.descriptor = descriptor
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        self.note = note
    }

    deinit { if let descriptor { close(descriptor) } }

    /// It has started this process, which gets another parent when it ends.
    public var isRunning: Bool { getppid() == processID }

    /// Tells the predecessor that this process serves. The first call returns the channel to it.
    public func tellReady(_ loop: EventLoop) -> ProcessChannel? {
        guard let descriptor = descriptor.take() else { return nil }
        let channel = ProcessChannel(loop, descriptor: descriptor)
        channel.send(ProcessChannel.serves)
        return channel
    }

    /// Tells the predecessor why this process will not serve.
    public func decline(_ reason: String) {
        guard let descriptor else { return }
        _ = write(descriptor, reason, reason.utf8.count)
    }
}
