import Observability

extension PrometheusText {
    /// Values with their labels.
    typealias Samples = [([(String, String)], Int)]

    mutating func add(_ name: String, _ kind: Kind, _ help: String, _ samples: Samples) {
        metric(name, kind, help)
        for (labels, value) in samples { sample(name, labels: labels, value) }
    }

    mutating func add(_ name: String, _ kind: Kind, _ help: String, _ value: Int) { add(name, kind, help, [([], value)]) }
}
