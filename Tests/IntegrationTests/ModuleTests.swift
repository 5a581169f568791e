import EventLoop
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("A server with a module") struct Modules {
        /// The first word of a module's context is the function that finds all others.
        private static let source = """
            static int (*find)(const char *, void *), (*reply)(void *, double);
            static int half(void *context, void **arguments, int count) { return reply(context, 0.5); }
            int RedisModule_OnLoad(void **context, void **arguments, int count) {
                void (*name)(void *, const char *, int, int);
                int (*create)(void *, const char *, void *, const char *, int, int, int);
                find = context[0];
                find("RedisModule_SetModuleAttribs", &name);
                find("RedisModule_CreateCommand", &create);
                find("RedisModule_ReplyWithDouble", &reply);
                name(context, "tiny", 1, 1);
                return create(context, "tiny.half", half, "readonly", 0, 0, 0);
            }
            """

        @Test("MODULE LIST names it, and its commands run, by both fronts") func bothFronts() throws {
            let folder = try TemporaryFolder(prefix: "mastergate-test")
            defer { withExtendedLifetime(folder) {} }
            let module = "\(folder.path)/tiny.so"
            let compiler = try ChildProcess(
                ["clang", "-shared", "-fPIC", "-o", module, try folder.write(Self.source, to: "tiny.c")], output: .file("\(folder.path)/log"))
            try #require(compiler.wait(milliseconds: 60_000))
            let redis = try RedisServer(["--loadmodule", module])
            let proxy = try redis.mastergate()
            #expect(try proxy.resp().command("MODULE", "LIST") == redis.client().command("MODULE", "LIST"))
            #expect(try proxy.resp().command("TINY.HALF") == .bulk("0.5"))
            for format in ["json", "raw", "txt", "xml"] {
                let list = try proxy.http().request("GET", "/MODULE/LIST.\(format)")
                #expect(list.status == 200 && list.text.contains("tiny"), "\(format): \(list.text)")
            }
        }
    }
}
