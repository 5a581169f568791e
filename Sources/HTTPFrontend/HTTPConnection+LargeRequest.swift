import EventLoop
import Gateway
import Upstream

/// Requests and messages so large that they are planned on another thread. Nothing after such a request is read until its plan is
/// ready.
extension HTTPConnection {
    /// Plans `request` on another thread, where it holds up nobody.
    func planElsewhere(_ request: LargeRequest) {
        let framing = request.framing(rules)
        guard context.memory.mayHold(request.bodyBytes) else {
            context.counters.memoryRefusals += 1
            return begunWork.backlog.append(.respond(.outOfMemory, framing))
        }
        guard let room = context.sideMailbox() else {
            let plan = request.plan(rules, into: &http.commandSlot.command)
            noteTaken(plan)
            return add(plan)
        }
        let number = beginPlanning(request.bodyBytes)
        let (job, rules, owner) = (Handoff(request), rules, owner)
        room.post { [post = context.post] _ in
            guard let request = job.take() else { return }
            var command = GatewayCommand()
            let planned = Handoff((request.plan(rules, into: &command), command))
            post { context in
                if let (plan, command) = planned.take() { (context.clients[owner] as? HTTPConnection)?.planned(plan, command, number) }
            }
        }
    }

    private func beginPlanning(_ bytes: Int) -> Int {
        let work = begunWork
        work.longCount &+= 1
        work.planning = .init(number: work.longCount, bytes: bytes)
        return work.longCount
    }

    private func endPlanning(_ number: Int) -> Bool {
        guard let work = unfinished, work.planning?.number == number, socket != nil else { return false }
        work.planning = nil
        return true
    }

    private func planned(_ plan: GatewayPlan, _ command: GatewayCommand, _ number: Int) {
        guard endPlanning(number) else { return }
        var command = command
        swap(&command, &http.commandSlot.command)
        noteTaken(plan)
        add(plan)
        swap(&command, &http.commandSlot.command)
        pump()
    }

    /// Reads the commands in `message` on another thread, where it holds up nobody.
    func readElsewhere(_ message: [UInt8], _ session: WebSocketSession) {
        guard let room = context.sideMailbox() else { return session.take(session.commands.read(message.span)) }
        let number = beginPlanning(message.count)
        let (job, commands, owner) = (Handoff(message), session.commands, owner)
        room.post { [post = context.post] _ in
            guard let message = job.take() else { return }
            let outcome = Handoff(commands.read(message.span))
            post { context in
                if let outcome = outcome.take() { (context.clients[owner] as? HTTPConnection)?.messageRead(outcome, number) }
            }
        }
    }

    private func messageRead(_ outcome: WebSocketCommands.Outcome, _ number: Int) {
        guard endPlanning(number), let webSocket else { return }
        webSocket.take(outcome)
        pump()
    }
}
