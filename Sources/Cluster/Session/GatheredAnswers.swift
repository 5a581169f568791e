/// The gathered answers of one client, by their places. Most clients have one at a time, which is found without hashing.
struct GatheredAnswers {
    private var first: (place: Int, answer: GatheredAnswer)?
    private var others: [Int: GatheredAnswer] = [:]

    var isEmpty: Bool { first == nil && others.isEmpty }
    var values: [GatheredAnswer] { (first.map { [$0.answer] } ?? []) + others.values }

    subscript(place: Int) -> GatheredAnswer? {
        get { first?.place == place ? first?.answer : others.isEmpty ? nil : others[place] }
        set { if isEmpty || first?.place == place { first = newValue.map { (place, $0) } } else { others[place] = newValue } }
    }
}
