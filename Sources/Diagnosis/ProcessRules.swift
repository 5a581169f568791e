import Observability

/// What a running instance knows of itself, apart from its pools.
package struct ProcessEvidence {
    /// Why the process serves no pool at all.
    package var outage: String?
    package var isDraining: Bool = false
    package var refusedDocuments: [String] = []
    /// Why the files are not in force as they are written.
    package var reloadProblems: [String] = []
    /// The pools whose clients have got CROSSSLOT since the routes or the Redis port last changed.
    package var poolsWithCrossSlot: [String] = []

    package init() {}
}

struct ProcessRules {
    private static let reloadProblemsMax: Int = 3

    let process: ProcessEvidence
    let list: FindingList

    func apply() {
        if let outage = process.outage {
            let fix: Fix = process.isDraining ? ["Send clients to another instance."] : ["Restore Mastergate's access to the Kubernetes API."]
            list.add(.notServing, .critical, outage, fix: fix)
        }
        for refusal in process.refusedDocuments {
            list.add(.documentRefused, .warning, refusal, fix: ["Let Mastergate's service account get, list and watch that resource."])
        }
        checkReload()
        checkCrossSlot()
    }

    /// Libraries often swallow this error, so nobody else tells the operator.
    private func checkCrossSlot() {
        guard !process.poolsWithCrossSlot.isEmpty else { return }
        list.add(
            .crossSlot, .notice,
            "clients of \(CountText.list(process.poolsWithCrossSlot)) have got CROSSSLOT, because one command or transaction had keys of several slots; "
                + "some libraries hide that error, and then lose locks or sessions",
            fix: [
                "If the library has a cluster mode, use that mode, and set `listen.presents: cluster`.",
                "Otherwise give the application a standalone route with a `hash_tag`. The tag renames the keys, so the present ones are not found.",
            ])
    }

    private func checkReload() {
        guard !process.reloadProblems.isEmpty else { return }
        let reasons: String = process.reloadProblems.prefix(Self.reloadProblemsMax).joined(separator: "; ")
        list.add(
            .reloadRefused, .warning, "a reload was refused, so a former configuration is in force, with its passwords and certificates: \(reasons)",
            fix: [
                .run("mastergate reload", after: "Correct the file, or take the change back, and run"),
                .run("mastergate upgrade", after: "To keep a setting that needs a restart, restart Mastergate instead, or run"),
            ])
    }
}
