import Observability
import Testing

@Suite("Key names for an operator") struct ShownKeyTests {
    @Test(
        "a token is cut, whatever its alphabet",
        arguments: [
            "Qm7xT2pLw9ZkR4v_b8NcY1sHd6FgJ3aE", "Qm7xT2pL+9ZkR4v/b8NcY1sH/6FgJ3a=", "QmxTpLwZkRvbNcYsHdFgJaEu", "qmaxtopelwizkurvabnecysh",
            "MFRGGZDFMZTWQZLK", "550e8400-e29b-41d4-a716-446655440000", "eyJhbGciOiJ.eyJzdWIiOi.SflKxwRJSM", "4111 1111 1111 1111",
            "a3:ff:07:9c:be:41:d0:5e", "Qm7xT2pL-cart-9ZkR4vb8", "s%3AQm7x%2BT2pL~w9$Zk!", "жЩфЫцЮкЭнГшЗхЪвА", "qmxt-plwz-krvb-ncsh",
            "k\u{FFFD}x\u{FFFD}Zq\u{FFFD}",
        ])
    func token(token: String) {
        #expect(ShownKey.masked("user:17:session:\(token):cart") == "user:17:session:\(token.prefix(4))…:cart")
        #expect(ShownKey.masked("session_\(token)") == "session_\(token.prefix(4))…")
        #expect(ShownKey.beginning(token).count <= 5)
    }

    @Test(
        "words and short numbers stay",
        arguments: [
            "", "user:1234567:orders:2024-01-15", "v2_user_profile_settings_17", "shoppingCartItemsOrdered", "{app}:DAILY_REPORT/latest.json",
        ])
    func words(key: String) { #expect(ShownKey.masked(key) == key) }

    @Test("a token is cut if only a part of it was read") func longKey() {
        let prefix = String(repeating: "cart:", count: 17)
        #expect(ShownCommand(words: ["GET", prefix + "Qm7xT2pLw9ZkR4vb"])?.key.map(ShownKey.masked) == prefix + "Qm7x…")
    }
}
