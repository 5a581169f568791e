import Forwarding
import Testing

@Suite("The client's user that loads the scripts") struct ScriptLoadersTests {
    @Test("a refused user waits for no script and leaves the task to the next, until another server is asked") func refusal() {
        var loaders = ScriptLoaders()
        #expect([loaders.offer(0), loaders.offer(1), loaders.offer(2)] == [false, true, true])
        #expect(loaders.current == 1)
        loaders.wasRefused(1)
        #expect([loaders.offer(1), loaders.offer(2)] == [false, true])
        #expect(loaders.current == 2)
        loaders.forget(2)
        loaders.forgetRefusals()
        #expect([loaders.offer(1)] == [true])
        #expect(loaders.current == 1)
    }
}
