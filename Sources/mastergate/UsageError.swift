import ArgumentParser

/// Rewords ArgumentParser's errors for `run`, which end with a pointer to hundreds of lines of help.
enum UsageError {
    private static let longHelpPointer: String = "'mastergate run --help' for more information."
    private static let shortHelpPointer: String = "'mastergate --help' for more information."

    /// Returns the text of `error` with a pointer to the short help; nil if ArgumentParser's own text will do.
    static func text(for error: any Error) -> String? {
        guard Mastergate.exitCode(for: error) == .validationFailure else { return nil }
        let original: String = Mastergate.fullMessage(for: error)
        guard original.hasSuffix(longHelpPointer) else { return nil }
        return original.dropLast(longHelpPointer.count) + shortHelpPointer + "\n"
    }
}
