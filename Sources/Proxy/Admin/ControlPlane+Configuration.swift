import Settings
import Watch

extension ControlPlane {
    /// The configuration in force as YAML, with secrets masked.
    var effectiveYAML: String {
        var grownHolds: [String: Int] = [:]
        for pool in pools.current { grownHolds[pool.name] = pool.finder?.holdMilliseconds }
        return configuration.current.resolved.yaml(grownHolds: grownHolds)
    }
}
