import Settings

/// Derives warnings from the access table, by two rules. The settings keep their meaning.
///
/// 1. A written guard changes nothing in the table, or nothing for some of the clients that it appears to cover (``IdleGuards``).
/// 2. The data has a password somewhere, yet the network reaches it without a login (``OpenData``).
package enum AccessReview {
    private static let gapsMax: Int = 20

    package static func warnings(_ loaded: LoadedSettings) -> [String] {
        let table = AccessTable(loaded.settings)
        let texts: [String] = loaded.settings.texts(ofWarnings: OpenData(table).gaps + IdleGuards(loaded, table).gaps)
        guard texts.count > gapsMax else { return texts }
        return texts.prefix(gapsMax) + ["\(texts.count - gapsMax) further warnings about access are not shown"]
    }
}
