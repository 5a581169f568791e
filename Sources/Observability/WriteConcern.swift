/// Something that confirmed writes need, and do not have.
package struct WriteConcern: Sendable {
    package let text: String
    package let fix: Fix
    /// Whether confirming is impaired now. Any other concern is a risk that the operator may have chosen.
    package let isFault: Bool

    package init(_ text: String, fix: Fix, isFault: Bool = false) {
        self.text = text
        self.fix = fix
        self.isFault = isFault
    }
}
