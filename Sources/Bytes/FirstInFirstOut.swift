/// A first-in, first-out queue. Removing the oldest element takes constant time on average, and freed slots are reused, so a
/// queue in steady use doesn't allocate. An idle queue can release its memory.
public struct FirstInFirstOut<Element> {
    @usableFromInline var items: [Element] = []
    @usableFromInline var headIndex: UInt32 = 0
    /// Removed slots at the front before the queue is compacted.
    @usableFromInline static var keptMax: Int { 64 }

    @inlinable public init() {}

    @inlinable var head: Int { Int(headIndex) }

    @inlinable public var isEmpty: Bool { head == items.count }
    @inlinable public var count: Int { items.count &- head }
    /// All elements, oldest first.
    @inlinable public var all: ArraySlice<Element> { items[head...] }

    /// The oldest element; nil if the queue is empty. Setting it replaces that element.
    @inlinable public var first: Element? {
        get { isEmpty ? nil : items[head] }
        set { if let newValue, !isEmpty { items[head] = newValue } }
    }

    /// The newest element; nil if the queue is empty. Setting it replaces that element.
    @inlinable public var last: Element? {
        get { isEmpty ? nil : items[items.count &- 1] }
        set { if let newValue, !isEmpty { items[items.count &- 1] = newValue } }
    }

    /// Changes the newest element, if there is one, without the copies that setting ``last`` makes.
    @inlinable public mutating func updateLast(_ change: (inout Element) -> Void) { if !isEmpty { change(&items[items.count &- 1]) } }

    @inlinable public mutating func append(_ element: Element) { items.append(element) }

    /// Inserts `elements` at the front.
    @inlinable public mutating func putFirst(_ elements: [Element]) {
        items = isEmpty ? elements : elements + all
        headIndex = 0
    }

    /// Removes and returns the oldest element. The queue must not be empty.
    @inlinable public mutating func removeFirst() -> Element {
        // A sole element is moved out, not copied.
        if items.count == 1 { return items.removeLast() }
        let first = items[head]
        dropFirst(1)
        return first
    }

    /// The element `index` places after the oldest one. There must be one.
    @inlinable public subscript(index: Int) -> Element {
        get { items[head &+ index] }
        set { items[head &+ index] = newValue }
    }

    /// Drops the `count` oldest elements. There must be as many.
    @inlinable public mutating func dropFirst(_ count: Int) {
        guard count > 0 else { return }
        precondition(count <= self.count, "Cannot drop more elements than there are")
        headIndex &+= UInt32(truncatingIfNeeded: count)
        if isEmpty {
            items.removeAll(keepingCapacity: true)
            headIndex = 0
        } else if head >= Self.keptMax, head &* 2 >= items.count {
            items.removeFirst(head)
            headIndex = 0
        }
    }

    /// Drops the oldest element, if there is one.
    @inlinable public mutating func dropFirst() { if !isEmpty { dropFirst(1) } }

    /// Removes and returns all elements, and releases the queue's memory.
    @inlinable public mutating func takeAll() -> ArraySlice<Element> {
        defer { releaseMemory() }
        return all
    }

    /// Drops all elements; keeps the memory if it is small.
    @inlinable public mutating func removeAll() {
        items.removeAll(keepingCapacity: items.count <= Self.keptMax)
        headIndex = 0
    }

    /// Drops all elements and releases the memory.
    @inlinable public mutating func releaseMemory() { (items, headIndex) = ([], 0) }

    // MARK: Shared memory

    /// Appends `element`. A queue without memory takes some from the reserve first.
    @inlinable public mutating func append(_ element: Element, _ reserve: inout Reserve) {
        if items.capacity == 0 { reserve.give(to: &items) }
        items.append(element)
    }

    /// Returns the memory to the reserve. The queue must be empty.
    @inlinable public mutating func returnMemory(to reserve: inout Reserve) {
        precondition(isEmpty, "Cannot give away memory that is in use")
        reserve.take(from: &items)
    }

    /// Spare memory for queues that are mostly empty.
    public struct Reserve {
        @usableFromInline static var countMax: Int { 64 }
        @usableFromInline static var capacityMax: Int { 256 }
        /// Memory for a few elements is kept for this many queues.
        @usableFromInline static var smallCountMax: Int { 1024 }
        @usableFromInline static var smallCapacityMax: Int { 4 }
        @usableFromInline var spares: [[Element]] = []

        @inlinable public init() {}

        @inlinable mutating func give(to items: inout [Element]) { if let spare = spares.popLast() { items = spare } }

        @inlinable mutating func take(from items: inout [Element]) {
            let countMax = items.capacity <= Self.smallCapacityMax ? Self.smallCountMax : Self.countMax
            if items.capacity > 0, items.capacity <= Self.capacityMax, spares.count < countMax { spares.append(items) }
            items = []
        }
    }
}
