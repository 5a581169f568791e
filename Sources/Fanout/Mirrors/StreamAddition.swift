import Bytes
import Forwarding
import RESP

/// The copy of an XADD whose id the server has chosen.
///
/// The copies of concurrent producers can change places, and a stream refuses an id below its last one. A script then gives the entry the next
/// free id. A second try after the refusal would come behind the client's later commands, and `*` would run ahead of the ids that follow.
public enum StreamAddition {
    /// Its arguments: the chosen id, the index of the id among the arguments, and the client's words after the key.
    private static let script = Array(
        """
        local function add(id)
          ARGV[tonumber(ARGV[2])] = id
          return redis.pcall('XADD', KEYS[1], unpack(ARGV, 3))
        end
        local reply = add(ARGV[1])
        if type(reply) ~= 'table' then return reply end
        local facts = redis.pcall('XINFO', 'STREAM', KEYS[1])
        for i = 1, #facts, 2 do
          if facts[i] == 'last-generated-id' then
            local time, number = facts[i + 1]:match('(%d+)-(%d+)')
            return add(time .. '-' .. (number + 1))
          end
        end
        return add('*')
        """.utf8)

    /// Lua unpacks fewer than 8,000 values.
    private static let wordsMax = 7900

    /// A mirror that answers this without an error runs scripts.
    public static let question = CommandWriter.encode("EVAL", "return 1", "0")

    /// Returns nil if the command is copied as it is.
    static func command(for words: [[UInt8]], id: [UInt8]) -> [[UInt8]]? {
        guard words.count <= wordsMax, let place = placeOfID(in: words), words[place].last == UInt8(ascii: "*") else { return nil }
        let call: [[UInt8]] = [Array("EVAL".utf8), script, Array("1".utf8), words[1], id, Array("\(place + 1)".utf8)]
        return call + words.dropFirst(2)
    }

    /// Stops at an option that it does not know, such as IDMP, which Redis takes only together with `*`.
    private static func placeOfID(in words: [[UInt8]]) -> Int? {
        var place = 2
        func isAt(_ options: StaticString...) -> Bool { place < words.count && options.contains { CommandWord.equals(words[place], $0) } }
        while place < words.count {
            if isAt("MAXLEN", "MINID", "LIMIT") {
                place += 1
                if isAt("~", "=") { place += 1 }
            } else if !isAt("NOMKSTREAM", "KEEPREF", "DELREF", "ACKED") {
                return place
            }
            place += 1
        }
        return nil
    }

    /// Returns whether one of these whole requests calls the script.
    public static func isAmong(_ requests: [UInt8]) -> Bool { isAmong(requests.span) }

    public static func isAmong(_ requests: Span<UInt8>) -> Bool {
        guard requests.count > script.count else { return false }
        var isFound = false
        KeptRequest.forEach(in: requests, countMax: .max) { request in
            guard let frame = KeptRequest.frame(in: request), frame.second.count == script.count else { return }
            if ASCII.equalsIgnoringCase(request.extracting(frame.name), "EVAL"), [UInt8](request.extracting(frame.second)) == script {
                isFound = true
            }
        }
        return isFound
    }

    /// Returns the requests with the client's own XADD in place of each call, for a mirror that runs no scripts.
    public static func asWritten(_ requests: [UInt8]) -> [UInt8] {
        KeptRequest.all(in: requests.span).flatMap { request -> [UInt8] in
            guard isAmong(request) else { return request }
            let words = RequestArguments.all(of: request.span)
            return words.count > 6 ? CommandWriter.encode([Array("XADD".utf8), words[3]] + words.dropFirst(6)) : request
        }
    }
}
