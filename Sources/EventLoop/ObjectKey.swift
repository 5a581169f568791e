/// An object's identity as the key of a dictionary whose order decides what happens first.
///
/// Addresses differ from run to run. In a simulation they stay out of the hash, so that a seed repeats exactly.
public struct ObjectKey: Hashable {
    private let identifier: ObjectIdentifier

    public init(_ object: AnyObject) { identifier = ObjectIdentifier(object) }

    public func hash(into hasher: inout Hasher) {
        if Simulation.current == nil { hasher.combine(identifier) }
    }
}
