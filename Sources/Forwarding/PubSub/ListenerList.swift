/// A set of listeners in the order added, with lookups in constant time.
struct ListenerList {
    typealias Listener = ChannelTable.Listener

    /// Up to this count, lookups are linear.
    private static var scannedMax: Int { 8 }

    /// Nil in place of each removed listener.
    private var items: [Listener?] = []
    /// The index of each listener, if there are many.
    private var places: [Listener: Int]?
    private(set) var count = 0

    init(_ first: Listener) { insert(first) }

    var isEmpty: Bool { count == 0 }
    var all: [Listener] { items.compactMap { $0 } }

    mutating func insert(_ listener: Listener) {
        guard place(of: listener) == nil else { return }
        items.append(listener)
        places?[listener] = items.count - 1
        count += 1
        if places == nil, count > Self.scannedMax { number() }
    }

    /// Removes a listener. Returns whether it was in the list.
    mutating func remove(_ listener: Listener) -> Bool {
        guard let place = place(of: listener) else { return false }
        items[place] = nil
        places?[listener] = nil
        count -= 1
        if items.count > Self.scannedMax, items.count > 2 * count {
            items.removeAll { $0 == nil }
            if places != nil { number() }
        }
        return true
    }

    private func place(of listener: Listener) -> Int? {
        if let places { return places[listener] }
        return items.firstIndex { $0 == listener }
    }

    private mutating func number() {
        places = count > Self.scannedMax ? [:] : nil
        for case (let index, let listener?) in items.enumerated() { places?[listener] = index }
    }
}
