import Bytes
import Forwarding
import RESP
import Routing

/// Commands that other pools get as well, whose answers nobody sees.
extension ClusterSession {
    /// Whether the mirrors may get more once the answers are in.
    public var hasCopies: Bool { !copies.isEmpty }

    /// Keeps a command that has just been submitted for the mirrors of its keys.
    ///
    /// - Parameter split: how many arguments belong to each key, if the command can be divided; nil if not.
    func mirror(_ request: Span<UInt8>, _ name: Span<UInt8>, _ kind: CommandKind, _ traits: CommandTraits, split: Int?, _ pools: KeyRoutes) {
        guard pools.hasMirrors, Self.isMirrored(name, traits) else { return }
        if BlockingEffect.isKnown(name), let effect = BlockingEffect(RequestArguments.all(of: request)) {
            return keep(.blocking(effect), for: mirrors(of: pools.route(of: effect.key.span), isRead: false), mayBlock: true)
        }
        if let split {
            let arguments = RequestArguments.all(of: request)
            for part in CommandSplit(arguments, step: split, slot: { pools.place(of: $0) }).parts {
                keep(.command(part.request), for: mirrors(of: pools.route(at: part.slot), isRead: traits.isReadOnly))
            }
            return
        }
        let key = commands.keys(of: request)?.first
        let mirrors = mirrors(of: key.map { pools.route(of: request.extracting($0)) } ?? pools.route(of: Span()), isRead: traits.isReadOnly)
        guard !mirrors.isEmpty else { return }
        let unblocked = Self.withoutBlocking(request, name)
        let sent = unblocked ?? [UInt8](request)
        // Modules give other values in RESP3 than the mirror gives in RESP2.
        let hasOtherValues = protocolVersion == 3 && ByteSearch.firstIndex(of: UInt8(ascii: "."), in: name) != nil
        let isCompared = pools.comparesReplies && !hasOtherValues && !ReplyComparison.hasIncomparableOption(request)
        keep(
            kind.callsScript ? .script(sent) : .command(sent), for: mirrors, comparedName: isCompared ? [UInt8](name) : [],
            mayBlock: unblocked != nil)
    }

    /// Keeps a transaction that has just been submitted.
    func mirror(_ transaction: ClusterTransaction, _ requests: [UInt8]) {
        guard let pools = map.routes, pools.hasMirrors, let key = transaction.firstKey else { return }
        keep(.transaction(requests), for: mirrors(of: pools.route(of: key.span), isRead: transaction.isRead))
    }

    /// Lets all mirrors have the scripts and functions that later commands call.
    func mirrorScripts(_ request: Span<UInt8>, _ name: Span<UInt8>, _ pools: KeyRoutes) {
        guard pools.hasMirrors, ASCII.equalsIgnoringCase(name, "SCRIPT") || ASCII.equalsIgnoringCase(name, "FUNCTION"),
            let word = RequestArguments.all(of: request).dropFirst().first,
            ["LOAD", "FLUSH", "DELETE", "RESTORE"].contains(where: { CommandWord.equals(word, $0) })
        else { return }
        keep(.command([UInt8](request)), for: pools.mirrors.map { KeyRoutes.Mirror(pool: $0, frequency: Dice.sides, excludesReads: false) })
    }

    /// Draws the mirrors that get a command.
    private func mirrors(of route: KeyRoutes.Route?, isRead: Bool) -> [KeyRoutes.Mirror] {
        route?.mirrors.filter { $0.gets(isRead: isRead) && dice.draw() < $0.frequency } ?? []
    }

    /// Keeps a copy until the last request has its answer.
    private func keep(_ content: MirrorCopy.Content, for mirrors: [KeyRoutes.Mirror], comparedName: [UInt8] = [], mayBlock: Bool = false) {
        let place = nextPlace - 1
        // What is answered already was refused.
        guard !mirrors.isEmpty, place >= head else { return }
        if gathered[place] == nil { gathered[place] = GatheredAnswer(place: place) }
        if mayBlock { hasBlockingCopies = true }
        copies.append(MirrorCopy(place: place, content: content, sender: sender, mirrors: mirrors, comparedName: comparedName, mayBlock: mayBlock))
    }

    /// Holds the answer to a blocking command back for a moment. The server answers it together with the write that has woken it, whose copy
    /// must reach the mirrors first.
    func holdIfWoken(_ answer: GatheredAnswer) {
        guard answer.delayMilliseconds == 0, copies.all.contains(where: { $0.place == answer.place && $0.mayBlock }) else { return }
        answer.delayMilliseconds = 1
        delayedCount += 1
    }

    /// Whether the next answer is held back so.
    public var holdsWokenAnswer: Bool { delayedCount > 0 && copies.first.map { $0.mayBlock && gathered[$0.place]?.isComplete == true } == true }

    /// Sends what has run of the request whose answer is passed on now. So the mirrors get the client's commands in its order.
    func sendCopies(at place: Int, after answer: GatheredAnswer) {
        while let copy = copies.first, copy.place <= place {
            copies.dropFirst()
            guard copy.place == place, let pools = map.routes, let (requests, count) = copy.requests(after: answer) else { continue }
            let short = pools.renamesKeys && count == 1 ? RoutedKeys.forServers(requests.span, pools, commands) : nil
            for mirror in copy.mirrors {
                let isCompared = mirror.comparesReplies && !copy.comparedName.isEmpty
                let comparison = isCompared ? links.comparison(of: copy.comparedName.span, at: mirror.pool) : nil
                comparison?.isAcrossProtocols = protocolVersion == 3
                comparison?.answered(answer.serverReply)
                links.mirror(short ?? requests, count: count, of: copy.sender, to: mirror.pool, comparison)
            }
        }
    }

    /// Returns whether a mirror gets the command: it has keys, or may write.
    private static func isMirrored(_ name: Span<UInt8>, _ traits: CommandTraits) -> Bool {
        if traits.firstKey > 0 || !traits.flags.isDisjoint(with: [.readOnly, .write]) { return !ASCII.equalsIgnoringCase(name, "WATCH") }
        return scripts.contains { ASCII.equalsIgnoringCase(name, $0) }
    }

    private static let scripts: [StaticString] = ["EVAL", "EVALSHA", "FCALL", "PUBLISH", "SPUBLISH"]

    /// Returns XREADGROUP without BLOCK; nil for any other request.
    private static func withoutBlocking(_ request: Span<UInt8>, _ name: Span<UInt8>) -> [UInt8]? {
        guard ASCII.equalsIgnoringCase(name, "XREADGROUP") else { return nil }
        var arguments = RequestArguments.all(of: request)
        guard let place = arguments.firstIndex(where: { CommandWord.equals($0, "BLOCK") }), place + 1 < arguments.count else { return nil }
        arguments.removeSubrange(place...(place + 1))
        return CommandWriter.encode(arguments)
    }
}
