/// A value for some parts of a request. Most requests are whole (-1), which needs no hashing.
struct ByPart<Value> {
    private var whole: Value?
    private var parts: [Int: Value]?

    var isEmpty: Bool { whole == nil && parts?.isEmpty != false }

    subscript(part: Int) -> Value? {
        get { part < 0 ? whole : parts?[part] }
        set {
            if part >= 0, parts == nil { parts = [:] }
            if part < 0 { whole = newValue } else { parts?[part] = newValue }
        }
    }

    func visit(_ body: (_ part: Int, Value) -> Void) {
        if let whole { body(-1, whole) }
        guard let parts else { return }
        for (part, value) in parts { body(part, value) }
    }

    func contains(where predicate: (Value) -> Bool) -> Bool { whole.map(predicate) == true || parts?.values.contains(where: predicate) == true }
}
