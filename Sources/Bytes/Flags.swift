/// Up to eight truth values in one byte, for what is kept once per client. `Name` numbers them from 0 to 7.
public struct Flags<Name: RawRepresentable<UInt8>> {
    @usableFromInline var bits: UInt8 = 0

    /// All are false at first.
    @inlinable public init() {}

    @inlinable public subscript(name: Name) -> Bool {
        get { bits & (1 &<< name.rawValue) != 0 }
        set { if newValue { bits |= 1 &<< name.rawValue } else { bits &= ~(1 &<< name.rawValue) } }
    }
}
