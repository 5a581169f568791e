/// Why a text is not valid for its type. The caller adds the place. Contains no secrets.
package struct SettingFault: Error, Equatable {
    package let message: String

    init(_ message: String) { self.message = message }
}
