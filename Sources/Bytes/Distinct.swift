extension Sequence where Element: Equatable {
    /// The first of each group of equal elements, in their order. For short lists only: the cost is quadratic.
    public var distinct: [Element] { reduce(into: []) { if !$0.contains($1) { $0.append($1) } } }
}
