import EventLoop
import Gateway
import Upstream

/// Plans a request or WebSocket message that is so large that it would hold up other clients, on another thread. Nothing after it is read until
/// its plan is ready.
struct SidePlanning {
    let client: HTTPConnection

    func plan(_ request: LargeRequest) {
        let rules = client.rules
        guard client.context.memory.mayHold(request.bodyBytes) else {
            client.context.counters.memoryRefusals += 1
            return client.planned(.respond(.outOfMemory, request.framing(rules)), GatewayCommand())
        }
        run(request, byteCount: request.bodyBytes) { request in
            var command = GatewayCommand()
            return (request.plan(rules, into: &command), command)
        } done: { client, planned in
            client.planned(planned.0, planned.1)
        }
    }

    func read(_ message: [UInt8], by commands: WebSocketCommands) {
        run(message, byteCount: message.count) {
            commands.read($0.span)
        } done: {
            $0.webSocket?.take($1)
        }
    }

    private func run<Input, Output>(
        _ input: Input, byteCount: Int, _ work: @escaping @Sendable (Input) -> Output, done: @escaping @Sendable (HTTPConnection, Output) -> Void
    ) {
        guard let room = client.context.sideMailbox() else { return done(client, work(input)) }
        client.begunWork.plannedBytes = byteCount
        let job = Handoff(input)
        room.post { [post = client.context.post, owner = client.owner] _ in
            guard let input = job.take() else { return }
            let result = Handoff(work(input))
            post { context in
                guard let output = result.take(), let client = context.clients[owner] as? HTTPConnection,
                    client.unfinished?.plannedBytes.take() != nil
                else { return }
                done(client, output)
                client.pump()
            }
        }
    }
}
