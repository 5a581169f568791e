import Forwarding

/// DBSIZE and RANDOMKEY without the markers. They are scripts because other links make and remove markers at any moment.
///
/// They declare no keys and survive the refusal of every other command, so a user with few rights gets a less exact reply, not an error.
struct KeyspaceScripts {
    /// A database of up to this many keys is scanned, which also finds the markers of users that may not write the ``MarkerIndex``.
    private static let scannedKeysMax = 1000

    /// DBSIZE comes last, because looking at expired keys removes them.
    private static let size = """
        local page = redis.call('DBSIZE') <= \(scannedKeysMax) and redis.pcall('SCAN', 0, 'MATCH', ARGV[1] .. '*', 'COUNT', \(10 * scannedKeysMax))
        if page and page[1] == '0' then return redis.call('DBSIZE') - #page[2] end
        local listed = redis.pcall('ZRANGE', ARGV[2], 0, -1)
        local count = math.min(1, #listed)
        for _, key in ipairs(listed) do count = count + (tonumber(redis.pcall('EXISTS', key)) or 0) end
        return redis.call('DBSIZE') - count
        """

    /// The scan ends at the first other key, so it reads little more than the markers.
    private static let randomKey = """
        for _ = 1, 100 do
          local key = redis.call('RANDOMKEY')
          if not key or key:sub(1, #ARGV[1]) ~= ARGV[1] then return key end
        end
        local cursor = '0'
        repeat
          local page = redis.pcall('SCAN', cursor, 'COUNT', 100)
          for _, key in ipairs(page[2] or {}) do
            if key:sub(1, #ARGV[1]) ~= ARGV[1] then return key end
          end
          cursor = page[1] or '0'
        until cursor == '0'
        return false
        """

    private let command: String

    /// EVAL_RO runs even while writes are paused.
    init(_ version: ServerVersion?) { command = version.map { $0 < ServerVersion(7, 0) } == true ? "EVAL" : "EVAL_RO" }

    /// Succeeds if the user may run both scripts.
    var trial: [UInt8] { OwnCommand.encode(command, "redis.call('RANDOMKEY') return redis.call('DBSIZE')", "0") }

    func request(for original: KeyspaceCommand, tag: String) -> [UInt8] {
        OwnCommand.encode(command, original == .size ? Self.size : Self.randomKey, "0", Marker.prefix, MarkerIndex(tag: tag).key)
    }
}
