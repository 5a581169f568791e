import Bytes

/// The valid names of a JSONP callback: a path of JavaScript identifiers, such as `app.replies[0].take`.
///
/// Anything else would allow a link to make this server send a script written by the link's author.
enum CallbackName {
    /// Returns whether `name` is such a path, or empty. With an empty name the response is just an expression, as in Webdis.
    ///
    /// - Parameter allowsEscapes: whether to allow `%` as well, because Webdis does not decode callback names.
    static func isValid(_ name: Span<UInt8>, allowsEscapes: Bool = false) -> Bool {
        if name.count == 0 { return true }
        var index = 0
        while true {
            guard index < name.count, isIdentifier(name[index], allowsEscapes), !ASCII.isDigit(name[index]) else { return false }
            while index < name.count, isIdentifier(name[index], allowsEscapes) { index &+= 1 }
            while index < name.count, name[index] == UInt8(ascii: "[") {
                let digits = index &+ 1
                index = digits
                while index < name.count, ASCII.isDigit(name[index]) { index &+= 1 }
                guard index > digits, index < name.count, name[index] == UInt8(ascii: "]") else { return false }
                index &+= 1
            }
            if index == name.count { return true }
            guard name[index] == UInt8(ascii: ".") else { return false }
            index &+= 1
        }
    }

    private static func isIdentifier(_ byte: UInt8, _ allowsEscapes: Bool) -> Bool {
        if allowsEscapes, byte == UInt8(ascii: "%") { return true }
        let letter = ASCII.lowercased(byte) &- UInt8(ascii: "a")
        return letter < 26 || ASCII.isDigit(byte) || byte == UInt8(ascii: "_") || byte == UInt8(ascii: "$")
    }
}
