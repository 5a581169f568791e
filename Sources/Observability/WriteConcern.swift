/// Something that confirmed writes need, and do not have.
package struct WriteConcern: Sendable {
    package let text: String
    package let cure: String
    /// Whether confirming is impaired now. Any other concern is a risk that the operator may have chosen.
    package let isFault: Bool

    package init(_ text: String, cure: String, isFault: Bool = false) {
        self.text = text
        self.cure = cure
        self.isFault = isFault
    }
}
