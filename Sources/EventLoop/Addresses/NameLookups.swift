import Bytes

/// Resolves host names for the control loop. Each lookup blocks a thread of its own for as long as the system's resolver takes.
///
/// Sentinels may name many hosts that never resolve. So the numbers of threads and waiting names are limited, and so is the wait. Some
/// threads are reserved for urgent names: those in the configuration, and those of masters.
///
/// A name that stops resolving keeps its last addresses: the servers outlive an outage of DNS.
package final class NameLookups {
    /// Most lookups at a time, and how many of them may be for names that are not urgent.
    private static let threadsMax = 16
    private static let patientThreadsMax = 8
    /// Most names that wait for a thread.
    private static let waitingMax = 128
    private static let rememberedMax = 4096
    /// How long a lookup is awaited if the name has resolved before. A later result serves the next request.
    private static let refreshMilliseconds = 200

    package typealias Done = (Result<[SocketAddress], IOError>) -> Void

    private struct Lookup {
        var waiters: [Int: (done: Done, deadline: LoopTimer)] = [:]
        var isUrgent: Bool
        var hasThread = false
    }

    private let loop: EventLoop
    private let nameFailed: (Endpoint, IOError) -> Void
    private let post: Post
    private var remembered: [Endpoint: (addresses: [SocketAddress], resolvedAt: Int, isFailing: Bool)] = [:]
    /// The address of each name that has answered when an earlier one did not.
    private var preferred: [Endpoint: SocketAddress] = [:]
    private var lookups: [Endpoint: Lookup] = [:]
    /// Names that wait for a thread, oldest first.
    private var queue: [Endpoint] = []
    private var nextWaiter = 0

    /// Runs a closure on the control loop, from any thread.
    package typealias Post = @Sendable (@escaping @Sendable (NameLookups) -> Void) -> Void

    /// - Parameter nameFailed: called once when a name that has resolved before no longer does.
    package init(_ loop: EventLoop, post: @escaping Post, nameFailed: @escaping (Endpoint, IOError) -> Void) {
        self.nameFailed = nameFailed
        self.loop = loop
        self.post = post
    }

    /// Resolves `endpoint`. `done` is called on the control loop, never before this function has returned.
    package func resolve(_ endpoint: Endpoint, isUrgent: Bool, timeoutMilliseconds: Int, _ done: @escaping Done) {
        guard let last = remembered[endpoint]?.addresses else {
            return lookUp(endpoint, isUrgent: isUrgent, timeoutMilliseconds: timeoutMilliseconds, done)
        }
        lookUp(endpoint, isUrgent: isUrgent, timeoutMilliseconds: min(timeoutMilliseconds, Self.refreshMilliseconds)) { [unowned self] result in
            let addresses = (try? result.get()) ?? last
            done(.success(addresses.filter { $0 == preferred[endpoint] } + addresses.filter { $0 != preferred[endpoint] }))
        }
    }

    /// Puts `address` first while the name leads to it; nil restores the resolver's order.
    package func prefer(_ address: SocketAddress?, for endpoint: Endpoint) { if remembered[endpoint] != nil { preferred[endpoint] = address } }

    /// Returns the result of the last successful lookup.
    package func lastAddresses(of endpoint: Endpoint) -> [SocketAddress] { remembered[endpoint]?.addresses ?? [] }

    /// Returns whether the addresses of `endpoint` are only remembered, because its last lookup has failed.
    package func isFailing(_ endpoint: Endpoint) -> Bool { remembered[endpoint]?.isFailing == true }

    private func lookUp(_ endpoint: Endpoint, isUrgent: Bool, timeoutMilliseconds: Int, _ done: @escaping Done) {
        // Requests for the same name share one lookup.
        if lookups[endpoint] == nil {
            guard queue.count < Self.waitingMax else {
                return loop.atTurnEnd { done(.failure(IOError("resolve \(endpoint.host)", detail: "too many names are being looked up"))) }
            }
            lookups[endpoint] = Lookup(isUrgent: isUrgent)
            queue.append(endpoint)
        }
        if isUrgent { lookups[endpoint]?.isUrgent = true }
        let waiter = nextWaiter
        nextWaiter += 1
        let deadline = LoopTimer(loop, milliseconds: timeoutMilliseconds) { [unowned self] in
            guard let late = lookups[endpoint]?.waiters.removeValue(forKey: waiter) else { return }
            late.done(.failure(IOError("resolve \(endpoint.host)", detail: "no answer in time")))
        }
        lookups[endpoint]?.waiters[waiter] = (done, deadline)
        startNext()
    }

    private func startNext() {
        var threads = lookups.values.count { $0.hasThread }
        var patientThreads = lookups.values.count { $0.hasThread && !$0.isUrgent }
        queue.removeAll { endpoint in
            guard let lookup = lookups[endpoint] else { return true }
            // A numeric address or a path needs no thread.
            if endpoint.address == nil, endpoint.unixPath == nil {
                guard threads < Self.threadsMax, lookup.isUrgent || patientThreads < Self.patientThreadsMax else { return false }
                threads += 1
                if !lookup.isUrgent { patientThreads += 1 }
                lookups[endpoint]?.hasThread = true
            }
            Resolver.resolve(endpoint) { [post] result in post { $0.ended(endpoint, result) } }
            return true
        }
    }

    private func remember(_ result: Result<[SocketAddress], IOError>, of endpoint: Endpoint) {
        switch result {
        case .success(let addresses):
            remembered[endpoint] = (addresses, loop.nowMilliseconds, false)
            guard remembered.count > Self.rememberedMax, let oldest = remembered.min(by: { $0.value.resolvedAt < $1.value.resolvedAt }) else {
                return
            }
            remembered[oldest.key] = nil
            preferred[oldest.key] = nil
        case .failure(let error):
            guard remembered[endpoint]?.isFailing == false else { return }
            remembered[endpoint]?.isFailing = true
            nameFailed(endpoint, error)
        }
    }

    private func ended(_ endpoint: Endpoint, _ result: Result<[SocketAddress], IOError>) {
        let lookup = lookups.removeValue(forKey: endpoint)
        if lookup?.hasThread == true { remember(result, of: endpoint) }
        for waiter in lookup?.waiters.sorted(by: { $0.key < $1.key }) ?? [] { waiter.value.done(result) }
        startNext()
    }
}
