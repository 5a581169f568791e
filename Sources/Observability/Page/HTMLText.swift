/// Escapes text for HTML, between tags and in quoted attributes.
package enum HTMLText {
    package static func escaped(_ text: String) -> String {
        text.escaped { character in
            switch character {
            case "&": "&amp;"
            case "<": "&lt;"
            case ">": "&gt;"
            case "\"": "&quot;"
            case "'": "&#39;"
            default: nil
            }
        }
    }
}
