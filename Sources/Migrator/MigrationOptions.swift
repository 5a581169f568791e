import Migration

/// What the command line asks of a run.
package struct MigrationOptions {
    let goal: MigrationRun.Goal
    let budget: PauseBudget
    /// Whether the source must write the fence into its configuration file.
    package var needsLastingFence = true
    /// The refusals that are overridden.
    package var ignored: Set<ClientConcern.Topic> = []

    package init(_ goal: MigrationRun.Goal, _ budget: PauseBudget) {
        self.goal = goal
        self.budget = budget
    }
}
