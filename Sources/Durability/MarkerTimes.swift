import RESP

/// The markers that one server has, with their expiry times. They tell which of two servers has come further if one of them tells no offset.
public struct MarkerTimes: Sendable {
    /// Returns the last 1000 markers of each database, as rows of a name and a time.
    private static let script = """
        local found = {}
        for database = 0, 255 do
          if redis.pcall('SELECT', database).err then break end
          for _, key in ipairs(redis.call('ZRANGE', KEYS[1], -1000, -1)) do
            local time = redis.call('PEXPIRETIME', key)
            if time > 0 then found[#found + 1] = {database .. ' ' .. key, time} end
          end
        end
        return found
        """

    private let times: [String: Int]

    public init(_ times: [String: Int]) { self.times = times }

    /// Reads the reply to `EVAL_RO` with ``arguments(tag:)``; nil for an error.
    public init?(_ reply: ReplyValue) {
        guard let rows = reply.elements else { return nil }
        var times: [String: Int] = [:]
        for row in rows {
            guard let parts = row.elements, parts.count == 2, let name = parts[0].text, case .integer(let time) = parts[1] else { return nil }
            times[name] = Int(time)
        }
        self.times = times
    }

    public static func arguments(tag: String) -> [String] { [script, "1", MarkerIndex(tag: tag).key] }

    /// Returns whether this server has a part of the stream that `other` lacks.
    ///
    /// - Parameter countsMissing: whether a marker that `other` lacks cannot have been removed there.
    public func isAhead(of other: MarkerTimes, countsMissing: Bool) -> Bool {
        let changed = times.compactMap { name, time in other.times[name].flatMap { $0 == time ? nil : Marker.isLater(time, than: $0) } }
        guard changed.isEmpty else { return !changed.contains(false) }
        return countsMissing && Set(times.keys).isStrictSuperset(of: other.times.keys)
    }
}
