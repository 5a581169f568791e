/// A command without its key, which has different names at the source and at the target.
package struct KeyCommand: Equatable, Sendable {
    private let name: [[UInt8]]
    private let arguments: [[UInt8]]

    /// - Parameter name: the words before the key.
    package init(_ name: String..., bytes arguments: [[UInt8]] = [], options: [String] = []) {
        self.name = name.map { Array($0.utf8) }
        self.arguments = arguments + options.map { Array($0.utf8) }
    }

    package func words(for key: [UInt8]) -> [[UInt8]] { name + [key] + arguments }
}
