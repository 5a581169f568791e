/// Why a migration cannot go on, in words for the operator.
struct Obstacle: Error, CustomStringConvertible {
    private static let keyBytesMax = 200

    let description: String

    init(_ description: String) { self.description = description }

    static func name(_ key: Key, in database: Int) -> String {
        "\"\(String(decoding: key.prefix(keyBytesMax), as: UTF8.self))\"" + (database == 0 ? "" : " of database \(database)")
    }
}
