/// The kinds of clients: Redis protocol and HTTP.
package enum Front: Int, Sendable, CaseIterable {
    case resp
    case http

    package var name: String { self == .resp ? "resp" : "http" }
}

package struct FrontCounts: Sendable, Equatable {
    private var resp = 0
    private var http = 0

    package subscript(front: Front) -> Int {
        get { front == .resp ? resp : http }
        set { if front == .resp { resp = newValue } else { http = newValue } }
    }

    package var total: Int { resp + http }

    mutating func add(_ other: FrontCounts) {
        resp += other.resp
        http += other.http
    }
}
