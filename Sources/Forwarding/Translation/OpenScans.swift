/// Remembers which server has issued the cursors of unfinished scans, so that clients can get Redis's own. Pure: it receives the time.
///
/// A cursor is refused only if a former master has issued it here. An unknown one may be from another instance or a script, and passes.
/// All servers use the same numbers, so an old entry can match a new scan by chance. To make that rare, each scan has only its last
/// cursor here, and a refusal does not last.
public struct OpenScans: Sendable {
    /// A server process.
    public struct Issuer: Sendable {
        private let address: String
        private let process: ScanCursor.Mark

        /// The issuer that no server is.
        public static let nobody: Issuer = Issuer(address: "", process: ScanCursor.unmarked)

        /// - Parameter process: the mark of its run id; ``ScanCursor/unmarked`` if that is unknown.
        public init(address: String, process: ScanCursor.Mark) {
            self.address = address
            self.process = process
        }

        /// Returns whether nothing shows that `other` is another process.
        public func mayBe(_ other: Issuer) -> Bool {
            let areIdentified: Bool = process != ScanCursor.unmarked && other.process != ScanCursor.unmarked
            return areIdentified ? process == other.process : address == other.address
        }
    }

    /// A client of any loop.
    public struct Client: Sendable, Equatable {
        private let loop: Int
        private let owner: RequestLedger.Owner

        public init(loop: Int, owner: RequestLedger.Owner) {
            self.loop = loop
            self.owner = owner
        }
    }

    /// A request for one page.
    public struct Page: Sendable {
        /// See ``ScanCursor/Position/subject``.
        fileprivate let subject: UInt64
        /// 0 if the scan begins.
        public var cursor: UInt64
        fileprivate let client: Client
        /// The server that gets the request.
        public var server: Issuer

        public init(subject: UInt64, cursor: UInt64, client: Client, server: Issuer) {
            self.subject = subject
            self.cursor = cursor
            self.client = client
            self.server = server
        }
    }

    private struct Scan {
        /// Nil if the reply was not read, as in a transaction.
        let cursor: UInt64?
        /// The cursor of its last request.
        let asked: UInt64
        let client: Client
        let issuer: Issuer
        /// Whether some of its pages were fetched elsewhere, so that its next cursor can be any number.
        let isRoaming: Bool
        var expiresAt: Int

        func mayGoOn(with page: Page) -> Bool {
            if let cursor { return cursor == page.cursor }
            return client == page.client && isBefore(page)
        }

        /// Returns whether `page` is further than its last request. Cursors count upwards with their bits reversed, so that is true of
        /// hardly any page once it has ended.
        func isBefore(_ page: Page) -> Bool {
            let lowestDifference: UInt64 = 1 << UInt64((asked ^ page.cursor).trailingZeroBitCount)
            return page.cursor & lowestDifference != 0
        }
    }

    /// The most scans of one key, or of all keys.
    static let perSubjectMax: Int = 1024
    /// After so many scans have been added, those that have not moved since the time before are forgotten.
    static let generationMax: Int = 16_384
    /// How long a cursor stays refused after the first time, in milliseconds.
    static let refusalMilliseconds: Int = 30_000
    /// How long a scan whose replies are not read counts as unfinished, in milliseconds.
    static let unreadMilliseconds: Int = 300_000

    private var recent: [UInt64: [Scan]] = [:]
    private var recentCount: Int = 0
    private var older: [UInt64: [Scan]] = [:]

    public init() {}

    /// Returns whether the cursor of `page` is from another server than the one that would get it.
    public mutating func refuses(_ page: Page, now: Int) -> Bool {
        guard page.cursor != 0 else { return false }
        var scans: [Scan] = take(page.subject, now: now)
        defer { keep(scans, of: page.subject) }
        let matches: [Int] = scans.indices.filter { scans[$0].mayGoOn(with: page) }
        let stale: [Int] = matches.filter { !scans[$0].issuer.mayBe(page.server) }
        guard !stale.isEmpty else { return false }
        let present: [Scan] = scans.filter { $0.issuer.mayBe(page.server) }
        let isExplained: Bool
        if let own = stale.last(where: { scans[$0].client == page.client }) {
            // What the client has got itself outweighs what others have got.
            let wasUnread: Bool = scans[own].cursor == nil
            isExplained = present.contains { $0.mayGoOn(with: page) && (wasUnread || $0.client == page.client) }
        } else {
            isExplained = present.contains { $0.mayGoOn(with: page) || $0.isRoaming && $0.isBefore(page) }
        }
        guard !isExplained else { return false }
        for index in stale {
            scans[index].expiresAt = min(scans[index].expiresAt, now + Self.refusalMilliseconds)
        }
        return true
    }

    /// Notes that `page` was answered with the cursor `next`; nil if its reply is not read.
    public mutating func answered(_ page: Page, next: UInt64?, now: Int) {
        var scans: [Scan] = take(page.subject, now: now)
        defer { keep(scans, of: page.subject) }
        let continued: [Int] = scans.indices.filter { scans[$0].cursor == page.cursor && scans[$0].issuer.mayBe(page.server) }
        var isRoaming: Bool = next == nil
        if let index = continued.first(where: { scans[$0].client == page.client }) ?? continued.first {
            isRoaming = scans.remove(at: index).isRoaming || isRoaming
        } else if page.cursor != 0 {
            // The client has used its last cursor elsewhere.
            scans.removeAll { $0.client == page.client }
            isRoaming = true
        }
        scans.removeAll { $0.client == page.client && $0.cursor == nil }
        guard next != 0 else { return }
        if scans.count >= Self.perSubjectMax {
            // Programs that only ever ask for the first page must not push out the others.
            scans.remove(at: scans.firstIndex { $0.cursor == next } ?? 0)
        }
        let expiresAt: Int = next == nil ? now + Self.unreadMilliseconds : .max
        scans.append(Scan(cursor: next, asked: page.cursor, client: page.client, issuer: page.server, isRoaming: isRoaming, expiresAt: expiresAt))
    }

    private mutating func take(_ subject: UInt64, now: Int) -> [Scan] {
        recentCount -= recent[subject]?.count ?? 0
        var scans: [Scan] = recent.removeValue(forKey: subject) ?? older.removeValue(forKey: subject) ?? []
        scans.removeAll { $0.expiresAt <= now }
        return scans
    }

    private mutating func keep(_ scans: [Scan], of subject: UInt64) {
        guard !scans.isEmpty else { return }
        if recentCount + scans.count > Self.generationMax {
            older = exchange(&recent, with: [:])
            recentCount = 0
        }
        recent[subject] = scans
        recentCount += scans.count
    }
}
