import Access
import Bytes
import Testing

@Suite("Classes of addresses") struct AddressClassesTests {
    private func ranges(_ text: String) throws -> [CIDRRange] { try text.split(separator: " ").map { try CIDRRange(parsing: String($0)) } }

    @Test(
        "the addresses that are allowed and not denied are put into words",
        arguments: [
            ("0.0.0.0/0 ::/0", "", "any"), ("0.0.0.0/0 ::/0", "10.0.0.0/8", "any except 10.0.0.0/8"),
            ("10.0.0.0/8 ::1", "10.0.0.0/16", "10.0.0.0/8 except 10.0.0.0/16; ::1"), ("10.0.0.0/8 10.1.0.0/16", "", "10.0.0.0/8"),
            ("10.0.0.0/8", "10.0.0.0/9 10.128.0.0/9", ""), ("0.0.0.0/0", "255.0.0.0/8 0.0.0.0/8", "0.0.0.0/0 except 0.0.0.0/8, 255.0.0.0/8"),
        ])
    func words(allowed: String, denied: String, expected: String) throws {
        let (allowed, denied) = (try ranges(allowed), try ranges(denied))
        let classes = AddressClasses(dividedBy: allowed + denied)
        let members = classes.all.filter { member in
            allowed.contains { $0.contains(member.sample) } && !denied.contains { $0.contains(member.sample) }
        }
        #expect(classes.text(of: members) == expected)
    }
}
