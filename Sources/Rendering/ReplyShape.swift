import Bytes

/// The layout of a command's successful reply. Errors and nil look the same in every layout.
///
/// Webdis has a special layout for a few commands in JSON, and for the first two also in MessagePack. Each one is a case here and
/// a function of ``JSONWriter``. A reply need not have the expected layout: any other form (`XCLAIM … JUSTID`, `GEORADIUS`
/// without `WITH…`, a RESP3 map) is written as it is. Arguments therefore need not be checked, and nothing is lost.
/// Only the arguments may choose such a form, never the stored data.
public enum ReplyShape: Equatable, Sendable {
    /// As it is: lists stay lists.
    case plain
    /// A flat list of fields and values as an object: HGETALL.
    case fieldsAndValues
    /// The text of INFO, with one `key:value` per line, as an object.
    case information
    /// Entries of a stream: XRANGE, XREVRANGE, XCLAIM.
    case messages
    /// Streams with their entries: XREAD, XREADGROUP.
    case streams
    /// Unacknowledged entries, summarised or listed: XPENDING.
    case pending
    /// Places with distances, hashes and coordinates: all commands whose names begin with GEORADIUS.
    case places

    public init(command name: Span<UInt8>) {
        self =
            switch name.count {
            case 4 where ASCII.equalsIgnoringCase(name, "INFO"): .information
            case 5 where ASCII.equalsIgnoringCase(name, "XREAD"): .streams
            case 6 where ASCII.equalsIgnoringCase(name, "XRANGE") || ASCII.equalsIgnoringCase(name, "XCLAIM"): .messages
            case 7 where ASCII.equalsIgnoringCase(name, "HGETALL"): .fieldsAndValues
            case 8 where ASCII.equalsIgnoringCase(name, "XPENDING"): .pending
            case 9 where ASCII.equalsIgnoringCase(name, "XREVRANGE"): .messages
            case 10 where ASCII.equalsIgnoringCase(name, "XREADGROUP"): .streams
            case 9... where ASCII.equalsIgnoringCase(name.extracting(0..<9), "GEORADIUS"): .places
            default: .plain
            }
    }
}
