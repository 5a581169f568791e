/// What has become of a master that lacked writes.
package struct RescueOutcome: Sendable {
    package static let restoreHint = "to restore a backup, run `mastergate allow-restore` before you stop the master"

    package let master: String
    /// Why it is served all the same; nil if it was replaced.
    package let obstacle: String?
    /// In milliseconds since 1970.
    package let atMilliseconds: Int

    package init(master: String, obstacle: String?, atMilliseconds: Int) {
        self.master = master
        self.obstacle = obstacle
        self.atMilliseconds = atMilliseconds
    }
}
