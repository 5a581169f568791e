/// What the servers know the keys of a standalone route with in front: `{jobs}` in database 0, and `db1:{jobs}` in database 1.
///
/// All tags of a route have one slot, so that MOVE, COPY and a script can reach another database. Users have stored keys by this layout.
public enum DatabaseTag {
    /// As many as Redis has by default.
    public static let databases = 0..<16
    public static let outOfRange = "ERR DB index is out of range"

    static func tag(of database: Int, under hashTag: [UInt8]) -> [UInt8] { database == 0 ? hashTag : Array("db\(database):".utf8) + hashTag }
}
