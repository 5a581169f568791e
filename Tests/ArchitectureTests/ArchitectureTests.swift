import Testing

/// Rules for the source tree. Each test names the file and line that breaks its rule.
@Suite("Architecture") struct ArchitectureTests {
    private static let standard: Set = ["Swift", "Synchronization"]

    /// The modules that each module may import. This repeats the dependencies in Package.swift, so that changing them is a
    /// deliberate decision.
    private static let mayImport: [String: Set<String>] = [
        "Bytes": [],
        "RESP": ["Bytes"],
        "HTTP1": ["Bytes"],
        "HTTP2": ["HTTP1", "Bytes", "CNghttp2"],
        "WebSocket": ["Bytes"],
        "Rendering": ["RESP", "Bytes"],
        "Access": ["Bytes"],
        "Servers": ["RESP", "Bytes"],
        "Sentinel": ["Servers", "RESP", "Bytes"],
        "Forwarding": ["RESP", "Access", "Bytes"],
        "Durability": ["Forwarding", "RESP", "Bytes"],
        "Cache": ["Forwarding", "RESP", "Bytes"],
        "Routing": ["Forwarding", "RESP", "Access", "Bytes"],
        "Fanout": ["Routing", "Forwarding", "RESP", "Access", "Bytes"],
        "Leadership": ["Routing", "Sentinel", "Servers", "RESP", "Bytes"],
        "Gateway": ["HTTP1", "WebSocket", "Rendering", "RESP", "Access", "Bytes"],
        "Settings": ["Rendering", "Access", "Bytes", "CYAML"],
        "Observability": ["RESP", "Bytes"],
        "Diagnosis": ["Leadership", "Sentinel", "Servers", "Settings", "Observability", "Rendering", "Access", "Bytes"],
        "Migration": ["Servers", "RESP"],
        "Compression": ["Bytes", "CLibdeflate", "CZlib"],
        "EventLoop": ["CCrashReport", "CLibevent", "COpenSSL", "Bytes", "Glibc", "Musl"],
        "Logs": ["EventLoop", "Rendering", "Observability", "Bytes", "Logging"],
        "Certificates": ["EventLoop", "Settings", "Observability", "Logging"],
        "Upstream": [
            "Logs", "EventLoop", "Fanout", "Routing", "Cache", "Durability", "Forwarding", "Sentinel", "Servers", "Settings", "Observability",
            "Access", "RESP",
            "Bytes", "Logging",
        ],
        "RESPFrontend": [
            "Upstream", "EventLoop", "Fanout", "Routing", "Cache", "Forwarding", "Settings", "Observability", "Access", "RESP", "Bytes",
        ],
        "HTTPFrontend": [
            "Upstream", "EventLoop", "Gateway", "Routing", "Forwarding", "Settings", "Observability", "Compression", "Rendering", "HTTP1", "HTTP2",
            "WebSocket", "Access", "RESP", "Bytes",
        ],
        "AccessReview": ["HTTPFrontend", "Gateway", "Settings", "Access", "RESP", "Bytes"],
        "Watch": [
            "Diagnosis", "Leadership",
            "Migration", "Logs", "Certificates", "EventLoop", "Routing", "Durability", "Forwarding", "Sentinel", "Servers", "Settings",
            "Observability", "Access",
            "RESP",
            "Bytes",
            "Logging",
        ],
        "Checkup": [
            "Watch", "Diagnosis", "Certificates", "EventLoop", "Routing", "Durability", "Forwarding", "Sentinel", "Servers", "Settings",
            "Observability", "Access", "RESP", "Bytes", "Logging",
        ],
        "Kubernetes": ["EventLoop", "Settings", "HTTP1", "Bytes", "Logging"],
        "Proxy": [
            "RESPFrontend", "HTTPFrontend", "Watch", "Upstream", "Certificates", "Logs", "EventLoop", "Gateway", "Routing", "Cache", "Durability",
            "Forwarding",
            "Kubernetes", "Checkup", "Diagnosis", "AccessReview", "Leadership",
            "Sentinel", "Servers", "Settings", "Observability", "Rendering", "HTTP1", "Access", "RESP", "Bytes", "Logging",
        ],
        "Migrator": [
            "Migration", "Certificates", "EventLoop", "Routing", "Durability", "Sentinel", "Servers", "Settings", "Observability",
            "Access", "RESP",
            "Bytes",
        ],
        "LocalCluster": ["EventLoop", "HTTP1", "Servers", "RESP", "Bytes", "Glibc"],
        "mastergate": [
            "Proxy", "AccessReview", "Watch", "Checkup", "Migrator", "Migration", "Routing", "Settings", "LocalCluster", "EventLoop", "RESP", "Bytes",
            "Diagnosis", "Certificates", "ArgumentParser", "Logging",
            "Glibc",
        ],
    ]

    /// The folders of the large modules, and the other folders whose types each may use. There are no cycles: a folder comes after
    /// all that it uses.
    private static let folders: [String: [(folder: String, names: Set<String>)]] = [
        "Proxy": [
            ("Admission", []),
            ("Worker", ["Admission"]),
            ("Control", ["Admission", "Worker"]),
            ("Admin", ["Admission", "Worker", "Control"]),
            ("SentinelFront", ["Admission", "Control"]),
        ],
        "Watch": [
            ("Contact", []),
            ("Master", ["Contact"]),
            ("Leading", ["Contact", "Master"]),
            ("Sentinels", ["Contact", "Master", "Leading"]),
            ("Cluster", ["Contact", "Master", "Leading"]),
            ("Pools", ["Contact", "Master", "Sentinels", "Cluster"]),
            ("Moves", ["Contact", "Master", "Pools"]),
        ],
    ]

    /// No request passes through these modules.
    private static let mayImportEssentials: Set = ["Settings", "Diagnosis", "mastergate"]

    /// Files outside EventLoop that may call the C library: for addresses, for memory that grows in place, and for signals and
    /// limits of the process, and to look for the address sanitizer.
    private static let mayImportGlibc: Set = [
        "Sources/Bytes/IPAddress.swift", "Sources/Bytes/ByteBlock.swift", "Sources/Bytes/SignificantDigits.swift", "Sources/Proxy/Server.swift",
        "Sources/Bytes/AddressSanitizer.swift",
    ]

    /// The imports allowed in benchmarks. They measure only pure modules: no sockets, no clocks of their own and no libevent.
    private static let benchmarksMayImport: Set = [
        "Fanout", "Routing", "Cache", "CMeasurement", "Gateway", "HTTP1", "Rendering", "Forwarding", "RESP", "Bytes",
    ]

    // Each test gets a new instance of the suite, which must not read the whole tree again.
    private static let sources = SourceTree.package.swiftFiles("Sources")
    private static let tests = SourceTree.package.swiftFiles("Tests")
    private let sources = Self.sources
    private let tests = Self.tests

    /// Returns the lines of code that contain one of `words`, as `path:line`.
    private func places(of words: [String], in files: [SourceTree.File]) -> [String] {
        files.flatMap { file in
            file.code.filter { line in words.contains { line.text.has($0) } }.map { "\(file.path):\($0.number)" }
        }
    }

    @Test("the source tree is found and parsed")
    func tree() {
        #expect(sources.count > 100)
        #expect(tests.count > 20)
        #expect(Set(sources.map(\.module)).isSuperset(of: ["Bytes", "RESP", "EventLoop", "Proxy"]))
        #expect(sources.flatMap(\.imports).contains("CLibevent"))
    }

    @Test("a module imports only what the design allows")
    func imports() {
        for file in sources {
            guard let allowed = Self.mayImport[file.module] else {
                Issue.record("\(file.path): the module \(file.module) is not in the table")
                continue
            }
            for name in file.imports where !allowed.contains(name) && !Self.standard.contains(name) {
                if name == "FoundationEssentials", Self.mayImportEssentials.contains(file.module) { continue }
                if name == "Glibc", Self.mayImportGlibc.contains(file.path) { continue }
                Issue.record("\(file.path) imports \(name)")
            }
        }
    }

    @Test("the folders of a large module depend on each other in one direction only", arguments: ["Proxy", "Watch"])
    func folders(module: String) throws {
        let order = try #require(Self.folders[module])
        for (index, entry) in order.enumerated() {
            #expect(entry.names.isSubset(of: order[..<index].map(\.folder)), "\(entry.folder) names what stands behind it")
        }
        let files = sources.filter { $0.module == module }
        var owners: [String: String] = [:]
        for file in files { for type in file.declaredTypes { owners[type] = file.folder } }
        #expect(Set(owners.values).isSuperset(of: order.map(\.folder)))
        let tables = Dictionary(order.map { ($0.folder, $0.names) }, uniquingKeysWith: { first, _ in first })
        // Files outside the folders may use all of them.
        for file in files where file.folder != "" {
            guard let allowed = tables[file.folder] else {
                Issue.record("\(file.path): the folder \(file.folder) is not in the table")
                continue
            }
            for name in file.namedTypes {
                guard let owner = owners[name], owner != file.folder, !allowed.contains(owner) else { continue }
                Issue.record("\(file.path) names \(name) of \(owner)")
            }
        }
    }

    @Test("a checkup gets pictures of a pool, and not its watch")
    func checkup() {
        let hosts: Set = ["Checkups.swift", "Examination.swift", "AbsentWorkers.swift"]
        let files = sources.filter { file in file.module == "Checkup" && !hosts.contains { file.path.hasSuffix("/\($0)") } }
        #expect(!files.isEmpty)
        #expect(places(of: ["WatchedPool", "WatchContext", "PoolWatch", "MasterFinder", "PoolInspector"], in: files) == [])
    }

    @Test("the table of imports matches Package.swift")
    func package() throws {
        let manifest = try #require(SourceTree.package.manifest)
        for (module, allowed) in Self.mayImport {
            let declared = manifest.dependencies(of: module)
            #expect(declared == allowed.subtracting(["Glibc", "Musl"]), "\(module)")
        }
    }

    @Test("the benchmarks import only pure modules, and no other target uses their C code")
    func benchmarks() throws {
        let files = tests.filter { $0.module == "Benchmarks" }
        #expect(!files.isEmpty)
        let allowed = Self.benchmarksMayImport.union(Self.standard).union(["Glibc"])
        for file in files { #expect(Set(file.imports).subtracting(allowed) == [], "\(file.path)") }
        let manifest = try #require(SourceTree.package.manifest)
        #expect(manifest.dependencies(of: "benchmarks") == Self.benchmarksMayImport)
        #expect(Self.mayImport.keys.allSatisfy { manifest.dependencies(of: $0)?.contains("CMeasurement") != true })
    }

    @Test("each C library is imported by one module, and nobody imports Foundation or Dispatch")
    func libraries() {
        let owners = [
            "CLibevent": "EventLoop", "COpenSSL": "EventLoop", "CYAML": "Settings", "CZlib": "Compression", "CLibdeflate": "Compression",
            "CNghttp2": "HTTP2",
        ]
        let banned: Set = ["Foundation", "FoundationNetworking", "Dispatch"]
        for file in sources {
            for name in file.imports {
                if let owner = owners[name] { #expect(file.module == owner, "\(file.path) imports \(name)") }
                #expect(!banned.contains(name), "\(file.path) imports \(name)")
            }
        }
    }

    @Test("only three files bypass the compiler's checks for concurrency and lifetime")
    func unchecked() {
        let allowed: Set = ["Sources/EventLoop/LoopThread.swift", "Sources/EventLoop/Mailbox.swift", "Sources/EventLoop/SocketEvent.swift"]
        let files = sources.filter { !allowed.contains($0.path) }
        #expect(places(of: ["@unchecked Sendable", "Unmanaged", "nonisolated(unsafe)"], in: files) == [])
        #expect(sources.count(where: { allowed.contains($0.path) }) == allowed.count)
    }

    @Test("every unowned reference is checked")
    func unowned() { #expect(places(of: ["unowned(unsafe)"], in: sources) == []) }

    @Test("there are no forced casts, forced tries, fatal errors or TODOs")
    func forced() {
        #expect(places(of: ["try!", "fatalError", "as!"], in: sources) == [])
        let notes = sources.flatMap { file in
            file.lines.enumerated().filter { $0.element.has("TODO") || $0.element.has("FIXME") }.map { "\(file.path):\($0.offset + 1)" }
        }
        #expect(notes == [])
    }

    @Test("no function has more than 70 lines")
    func functionLength() {
        let long = (sources + tests).flatMap { file in file.functions.filter { $0.lineCount > 70 }.map { "\(file.path): \($0.name) \($0.lineCount)" }
        }
        #expect(long == [])
        #expect(sources.reduce(0) { $0 + $1.functions.count } > 500)
    }

    @Test("suites with sockets, timers or child processes declare that they run one at a time")
    func exclusiveSuites() {
        let files = tests.filter { ["EventLoopTests", "UpstreamTests", "MastergateTests"].contains($0.module) }
        let suites = files.flatMap(\.lines).filter { $0.hasPrefix("@Suite") }
        #expect(!suites.isEmpty)
        #expect(suites.filter { !$0.has(".exclusive") } == [])
    }

    @Test("no file has a vague name")
    func names() {
        let vague = ["Utils", "Helper", "Misc", "Common"]
        #expect((sources + tests).map(\.path).filter { path in vague.contains { path.contains($0) } } == [])
    }

    @Test("the root directory contains only what a reader expects")
    func entries() {
        let allowed: Set = ["Package.swift", "Package.resolved", "Sources", "Tests", "docker", "k8s", "README.md", "LICENSE", "Makefile"]
        let entries = SourceTree.package.entries
        #expect(entries.contains("Package.swift"))
        #expect(entries.filter { !$0.hasPrefix(".") && !allowed.contains($0) } == [])
    }
}
