import Bytes
import RESP

/// Commands that other pools get as well, whose answers nobody sees.
extension ClusterSession {
    /// Sends a command that has just been submitted to the mirrors of its keys.
    ///
    /// - Parameter split: how many arguments belong to each key, if the command can be divided; nil if not.
    func mirror(_ request: Span<UInt8>, _ name: Span<UInt8>, _ traits: CommandTraits, split: Int?, _ pools: KeyRoutes) {
        guard pools.hasMirrors, attempt == .first, Self.isMirrored(name, traits) else { return }
        if BlockingEffect.isKnown(name), let effect = BlockingEffect(RequestArguments.all(of: request)) {
            let place = nextPlace - 1
            gathered[place]?.effect = effect
            return
        }
        let sent = traits.isReadOnly ? nil : Self.withoutBlocking(request, name)
        if let split {
            let arguments = RequestArguments.all(of: request)
            for part in CommandSplit(arguments, step: split, slot: { pools.place(of: $0) }).parts {
                mirror(part.request, to: pools.route(at: part.slot), isRead: traits.isReadOnly, pools)
            }
        } else {
            let key = CommandKeys.all(of: request, in: .options)?.first
            let route = key.map { pools.route(of: request.extracting($0)) } ?? pools.route(of: Span())
            mirror(sent ?? [UInt8](request), to: route, isRead: traits.isReadOnly, pools, compared: name)
        }
    }

    /// - Parameter compared: the name of the command whose answer comes at the last place; empty for none.
    func mirror(
        _ request: [UInt8], count: Int = 1, to route: KeyRoutes.Route?, isRead: Bool, _ pools: KeyRoutes, compared name: Span<UInt8> = Span()
    ) {
        guard let route, !route.mirrors.isEmpty else { return }
        let short = pools.removesPrefixes && count == 1 ? RoutedKeys.shortened(request.span, pools) : nil
        for mirror in route.mirrors where !(isRead && mirror.excludesReads) && dice.draw() < mirror.frequency {
            let answer = mirror.comparesReplies && name.count > 0 ? gathered[nextPlace - 1] : nil
            let comparison = answer == nil ? nil : links.comparison(of: name, at: mirror.pool)
            if let comparison { answer?.comparisons.append(comparison) }
            links.mirror(short ?? request, count: count, to: mirror.pool, comparison)
        }
    }

    /// Sends what a blocking command has done, once it has been answered.
    func mirrorEffect(of answer: GatheredAnswer) {
        guard let effect = answer.effect, let pools = map.routes, let done = effect.request(for: answer.reply) else { return }
        answer.effect = nil
        mirror(done, to: pools.route(of: effect.key.span), isRead: false, pools)
    }

    /// Sends a transaction that has run.
    func mirror(_ unit: SentTransaction) {
        guard let pools = map.routes, pools.hasMirrors, let key = unit.firstKey else { return }
        mirror(unit.requests, count: unit.count, to: pools.route(of: key.span), isRead: unit.isRead, pools)
    }

    /// Lets all mirrors have the scripts and functions that later commands call.
    func mirrorScripts(_ request: Span<UInt8>, _ name: Span<UInt8>, _ pools: KeyRoutes) {
        guard pools.hasMirrors, ASCII.equalsIgnoringCase(name, "SCRIPT") || ASCII.equalsIgnoringCase(name, "FUNCTION"),
            let word = RequestArguments.all(of: request).dropFirst().first,
            ["LOAD", "FLUSH", "DELETE", "RESTORE"].contains(where: { CommandWord.equals(word, $0) })
        else { return }
        for mirror in pools.mirrors { links.mirror([UInt8](request), count: 1, to: mirror, nil) }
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
        var output: [UInt8] = []
        CommandWriter.append(arguments, to: &output)
        return output
    }
}
