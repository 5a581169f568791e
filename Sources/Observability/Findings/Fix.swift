/// The steps that end a finding, in their order.
package struct Fix: Hashable, Sendable, ExpressibleByArrayLiteral {
    package struct Step: Hashable, Sendable, ExpressibleByStringInterpolation {
        /// Whole sentences. Before a command, the last one lacks its end.
        package let text: String
        /// One command, as it is typed; nil for a step without one.
        package let command: String?
        fileprivate let isPrecaution: Bool

        package init(stringLiteral text: String) { self.init(text, command: nil) }

        private init(_ text: String, command: String?, isPrecaution: Bool = false) {
            self.text = text
            self.command = command
            self.isPrecaution = isPrecaution
        }

        /// What the reader must not do. It is shown first, because a reader in a hurry acts after the first step.
        package static func precaution(_ text: String) -> Step { Step(text, command: nil, isPrecaution: true) }

        /// - Parameter lead: the words before the command, as in "At each sentinel, run".
        package static func run(_ command: String, after lead: String = "Run") -> Step { Step(lead, command: command) }

        /// A command for the servers that have the finding. ``Fix/located(at:)`` names them.
        package static func runThere(_ command: String) -> Step { Step("", command: command) }
    }

    package var steps: [Step]
    /// What is left to do if the steps do not help. If the finding follows from another, these are appended to the fix of that cause.
    package var fallback: [Step]

    package init(_ steps: [Step], fallback: [Step] = []) {
        self.steps = steps
        self.fallback = fallback
    }

    package init(arrayLiteral steps: Step...) { self.init(steps) }

    package var allSteps: [Step] {
        let all: [Step] = steps + fallback
        return all.filter(\.isPrecaution) + all.filter { !$0.isPrecaution }
    }

    /// All steps on one line, with each command between backticks.
    package var text: String { allSteps.map { step in step.command.map { "\(step.text) `\($0)`." } ?? step.text }.joined(separator: " ") }

    /// - Parameter place: the servers that have the finding.
    package func located(at place: String) -> Fix {
        func locate(_ step: Step) -> Step {
            guard step.text.isEmpty, let command = step.command else { return step }
            return .run(command, after: "At the redis-cli prompt of \(place), run")
        }
        return Fix(steps.map(locate), fallback: fallback.map(locate))
    }
}
