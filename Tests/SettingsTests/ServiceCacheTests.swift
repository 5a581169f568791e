import Settings
import Testing

@Suite("The cache of a service") struct ServiceCacheTests {
    private func fixture(_ service: String) -> SettingsFixture {
        SettingsFixture("cache: {memory: 1mb}\npools: {main: {servers: [r], cache: {keys: [a], age_max: 5s}}}\nservices: {web: {\(service)}}")
    }

    @Test("what it does not set comes from its pool, and then from the top") func inheritance() throws {
        let caches = try fixture("cache: {keys: [b]}").load().settings.services.compactMap(\.cache)
        #expect(caches.map(\.keys) == [["b"], ["a"]])
        #expect(caches.allSatisfy { $0.ageMaxMilliseconds == 5000 && $0.bytesMax == 1 << 20 })
    }

    @Test("an error names the service's key") func error() {
        #expect(fixture("cache: {keys: ['a*b']}").errors().map { $0.contains("services.web.cache.keys: ") } == [true])
    }

    @Test("a mistake in a service's only setting is not blamed on its port as well") func oneError() {
        let errors = SettingsFixture("upstream: r\nservices: {web: {cache: {age_max: 10}}}\nlisten: {address: 'web=:1'}").errors()
        #expect(errors.map { $0.hasSuffix("such as 250ms, 5s or 2m, found \"10\"") } == [true])
    }

    @Test(
        "one that cannot answer gets a warning",
        arguments: ["read_policy: any", "routes: [{prefix: x, remove_prefix: true, pool: main}]", "faults: [{type: error, percentage: 1}]"])
    func unused(service: String) throws {
        func isWarned(_ service: String) throws -> Bool {
            try fixture(service).load().settings.serviceWarnings.contains { $0.hasPrefix("the service web answers nothing from memory") }
        }
        #expect(try isWarned(service))
        #expect(try !isWarned(service + ", cache: {keys: []}"))
    }
}
