import Bytes
import RESP

/// The kind of link for a single request without a connection of its own, as over HTTP.
public enum CommandPlacement: Sendable, Equatable {
    /// A link shared with other requests.
    case shared
    /// A link for itself, which others may use afterwards.
    case exclusive
    /// A link for itself, which nobody may use afterwards.
    case last

    /// Places `request`, an array of bulk strings with its name and second argument in the given ranges.
    public init(_ request: Span<UInt8>, name: Range<Int>, second: Range<Int>, kinds: CommandKinds, serverIsPaused: Bool = false) {
        self.init(request, kind: kinds.kind(of: request.extracting(name), second: request.extracting(second)), serverIsPaused: serverIsPaused)
    }

    /// Places `request`, which is of this kind.
    public init(_ request: Span<UInt8>, kind: CommandKind, serverIsPaused: Bool = false) {
        switch kind {
        case .read: self = .shared
        case .plain: self = serverIsPaused ? .exclusive : .shared
        case .readBlocksWhenTold, .blocksWhenTold: self = kind.blocks(request) ? .exclusive : .shared
        case .scan, .information, .blocking, .waitsForReplicas, .alone, .slow, .reconfigures, .eval, .scriptLoad, .scriptFlush: self = .exclusive
        // The steps of a transaction leave a link clean only together.
        default: self = .last
        }
    }
}
