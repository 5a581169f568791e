// swift-tools-version: 6.3
import PackageDescription

// One rule per kind of target:
// pure modules know no socket, no clock and no libevent; EventLoop alone knows them; the modules after it join both.

let strict: [SwiftSetting] = [.swiftLanguageMode(.v6), .enableUpcomingFeature("ExistentialAny")]

/// The dynamic exclusivity checks cost more than half of the proxy's own instructions on the hot path.
/// They stay on in debug builds, where the tests run.
let hot: [SwiftSetting] = strict + [.unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release))]

/// Modules off the hot path are optimised for size, because the code that a process has run counts as its resident memory.
let small: [SwiftSetting] = hot + [.unsafeFlags(["-Osize"], .when(configuration: .release))]

/// Every symbol is bound at the start: the table of them is read-only from then on, and the first clients do not wait
/// while the linker looks through its lists, nor bring those into memory.
let boundAtStart: [LinkerSetting] = [.unsafeFlags(["-Xlinker", "-z", "-Xlinker", "now"], .when(configuration: .release))]

func pure(_ name: String, _ dependencies: [Target.Dependency] = [], _ settings: [SwiftSetting] = hot) -> Target {
    .target(name: name, dependencies: dependencies, swiftSettings: settings)
}

func tests(_ name: String, _ dependencies: [Target.Dependency], exclude: [String] = []) -> Target {
    .testTarget(name: name, dependencies: dependencies, exclude: exclude, swiftSettings: strict)
}

let package = Package(
    name: "mastergate",
    products: [.executable(name: "mastergate", targets: ["mastergate"])],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", exact: "1.8.2"),
        .package(url: "https://github.com/apple/swift-log", exact: "1.16.2"),
    ],
    targets: [
        .systemLibrary(name: "CLibevent", pkgConfig: "libevent", providers: [.apt(["libevent-dev"])]),
        .systemLibrary(name: "COpenSSL", pkgConfig: "openssl", providers: [.apt(["libssl-dev"])]),
        .systemLibrary(name: "CYAML", pkgConfig: "yaml-0.1", providers: [.apt(["libyaml-dev"])]),
        .systemLibrary(name: "CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
        .systemLibrary(name: "CLibdeflate", pkgConfig: "libdeflate", providers: [.apt(["libdeflate-dev"])]),
        .systemLibrary(name: "CNghttp2", pkgConfig: "libnghttp2", providers: [.apt(["libnghttp2-dev"])]),

        pure("Bytes"),
        pure("RESP", ["Bytes"]),
        pure("HTTP1", ["Bytes"]),
        pure("HTTP2", ["HTTP1", "Bytes", "CNghttp2"]),
        pure("WebSocket", ["Bytes"]),
        pure("Rendering", ["RESP", "Bytes"]),
        pure("Access", ["Bytes"]),
        pure("Servers", ["RESP", "Bytes"]),
        pure("Sentinel", ["Servers", "RESP", "Bytes"], small),
        pure("Forwarding", ["RESP", "Access", "Bytes"]),
        pure("Cache", ["Forwarding", "RESP", "Bytes"]),
        pure("Durability", ["Forwarding", "RESP", "Bytes"]),
        pure("Routing", ["Forwarding", "RESP", "Access", "Bytes"]),
        pure("Fanout", ["Routing", "Forwarding", "RESP", "Access", "Bytes"]),
        pure("Leadership", ["Routing", "Sentinel", "Servers", "RESP", "Bytes"], small),
        pure("Gateway", ["HTTP1", "WebSocket", "Rendering", "RESP", "Access", "Bytes"]),
        pure("Settings", ["Rendering", "Access", "Bytes", "CYAML"], small),
        pure("Observability", ["RESP", "Bytes"]),
        pure("Diagnosis", ["Leadership", "Sentinel", "Servers", "Settings", "Observability", "Rendering", "Access", "Bytes"], small),
        pure("Migration", ["Servers", "RESP"], small),
        pure("Compression", ["Bytes", "CLibdeflate", "CZlib"]),

        .target(name: "CCrashReport"),
        .target(name: "EventLoop", dependencies: ["CCrashReport", "CLibevent", "COpenSSL", "Bytes"], swiftSettings: hot),
        .target(
            name: "Logs",
            dependencies: ["EventLoop", "Rendering", "Observability", "Bytes", .product(name: "Logging", package: "swift-log")],
            swiftSettings: hot),
        .target(
            name: "Certificates",
            dependencies: ["EventLoop", "Settings", "Observability", .product(name: "Logging", package: "swift-log")],
            swiftSettings: small),
        .target(
            name: "Upstream",
            dependencies: [
                "Logs", "EventLoop", "Fanout", "Routing", "Cache", "Durability", "Forwarding", "Sentinel", "Servers", "Settings", "Observability",
                "Access",
                "RESP", "Bytes",
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: hot),
        .target(
            name: "RESPFrontend",
            dependencies: [
                "Upstream", "EventLoop", "Fanout", "Routing", "Cache", "Forwarding", "Settings", "Observability", "Access", "RESP", "Bytes",
            ],
            swiftSettings: hot),
        .target(
            name: "HTTPFrontend",
            dependencies: [
                "Upstream", "EventLoop", "Gateway", "Routing", "Forwarding", "Settings", "Observability", "Compression", "Rendering", "HTTP1",
                "HTTP2",
                "WebSocket", "Access", "RESP", "Bytes",
            ],
            swiftSettings: hot),
        .target(name: "AccessReview", dependencies: ["HTTPFrontend", "Gateway", "Settings", "Access", "RESP", "Bytes"], swiftSettings: strict),
        .target(
            name: "Watch",
            dependencies: [
                "Diagnosis", "Migration", "Logs", "Certificates", "EventLoop", "Routing", "Durability", "Forwarding", "Sentinel",
                "Servers",
                "Leadership", "Settings", "Observability", "Access", "RESP", "Bytes",
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: small),
        .target(
            name: "Checkup",
            dependencies: [
                "Watch", "Diagnosis", "Certificates", "EventLoop", "Routing", "Durability", "Forwarding", "Sentinel", "Servers", "Settings",
                "Observability", "Access", "RESP", "Bytes", .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: small),
        .target(
            name: "Kubernetes",
            dependencies: ["EventLoop", "Settings", "HTTP1", "Bytes", .product(name: "Logging", package: "swift-log")],
            swiftSettings: small),
        .target(
            name: "Proxy",
            dependencies: [
                "RESPFrontend", "HTTPFrontend", "Watch", "Upstream", "Certificates", "Logs", "EventLoop", "Gateway", "Routing", "Cache", "Durability",
                "Forwarding",
                "Sentinel", "Servers", "Leadership", "Kubernetes", "Checkup", "Diagnosis", "AccessReview",
                "Settings", "Observability", "Rendering", "HTTP1", "Access", "RESP", "Bytes", .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: hot),
        .target(
            name: "Migrator",
            dependencies: [
                "Migration", "Certificates", "EventLoop", "Routing", "Durability", "Sentinel", "Servers", "Settings", "Observability",
                "Access",
                "RESP", "Bytes",
            ], swiftSettings: small),
        .target(name: "LocalCluster", dependencies: ["EventLoop", "HTTP1", "Servers", "RESP", "Bytes"], swiftSettings: strict),
        .executableTarget(
            name: "mastergate",
            dependencies: [
                "Proxy", "AccessReview", "Watch", "Checkup", "Diagnosis", "Migrator", "Migration", "Routing", "Settings", "LocalCluster", "EventLoop",
                "RESP",
                "Bytes", "Certificates",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: strict, linkerSettings: boundAtStart),

        .target(name: "TestSupport", path: "Tests/Support", swiftSettings: strict),
        .target(name: "HTTP2Peer", dependencies: ["CNghttp2"], path: "Tests/HTTP2Peer", swiftSettings: strict),
        .target(name: "CMeasurement", path: "Tests/Benchmarks/CMeasurement"),
        .executableTarget(
            name: "benchmarks",
            dependencies: ["CMeasurement", "Gateway", "HTTP1", "Rendering", "Fanout", "Routing", "Cache", "Forwarding", "RESP", "Bytes"],
            path: "Tests/Benchmarks/HotPaths", swiftSettings: hot),

        tests("BytesTests", ["Bytes", "TestSupport"]),
        tests("RESPTests", ["RESP", "Bytes", "TestSupport"]),
        tests("HTTP1Tests", ["HTTP1", "Bytes"]),
        tests("HTTP2Tests", ["HTTP2", "HTTP1", "HTTP2Peer", "Bytes"]),
        tests("WebSocketTests", ["WebSocket", "Bytes"]),
        tests("RenderingTests", ["Rendering", "RESP", "Bytes", "TestSupport"]),
        tests("AccessTests", ["Access", "Bytes"]),
        tests("ServersTests", ["Servers", "RESP", "Bytes"]),
        tests("SentinelTests", ["Sentinel", "Servers", "RESP", "Bytes"]),
        tests("ForwardingTests", ["Forwarding", "Cache", "RESP", "Access", "Bytes", "TestSupport"]),
        tests("DurabilityTests", ["Durability", "Sentinel", "Servers", "Forwarding", "RESP", "Bytes", "TestSupport"]),
        tests("LeadershipTests", ["Leadership", "Routing", "Sentinel", "Servers", "RESP", "Bytes"]),
        tests("MigrationTests", ["Migration", "Servers", "RESP", "TestSupport"]),
        tests("FanoutTests", ["Fanout", "Routing", "Forwarding", "RESP", "Bytes", "TestSupport"]),
        tests("GatewayTests", ["Gateway", "HTTP1", "Rendering", "RESP", "Access", "Bytes", "TestSupport"]),
        tests("SettingsTests", ["Settings", "Access", "Bytes", "TestSupport"]),
        tests("ObservabilityTests", ["Observability", "Bytes"]),
        tests("DiagnosisTests", ["Diagnosis", "Leadership", "Sentinel", "Servers", "Settings", "Observability", "Access", "RESP", "Bytes"]),
        tests("EventLoopTests", ["EventLoop", "CLibevent", "Bytes", "TestSupport"]),
        tests(
            "UpstreamTests",
            [
                "Upstream", "EventLoop", "Routing", "Forwarding", "Settings", "Observability", "RESP", "Bytes", "TestSupport",
                .product(name: "Logging", package: "swift-log"),
            ]),
        tests("WatchTests", ["Watch", "Sentinel", "Servers", "RESP"]),
        tests(
            "SimulationTests",
            [
                "Proxy", "Watch", "Leadership", "Upstream", "Certificates", "Logs", "EventLoop", "Settings", "Observability", "Sentinel", "Servers",
                "Routing", "Cache",
                "Forwarding", "LocalCluster", "HTTP2Peer", "RESP", "Bytes", "TestSupport", .product(name: "Logging", package: "swift-log"),
            ], exclude: ["README.md"]),
        tests(
            "IntegrationTests", ["mastergate", "LocalCluster", "HTTP2Peer", "EventLoop", "RESP", "Bytes", "TestSupport"],
            exclude: ["Webdis/corpus.jsonl", "Webdis/configs"]),
        tests("ArchitectureTests", []),
        tests(
            "MastergateTests",
            [
                "mastergate", "AccessReview", "Settings", "EventLoop", "Access", "TestSupport",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ]),
    ]
)

/// Returns those of `targets` that are called `names`, and all that they depend on.
func needed(by names: [String], among targets: [Target]) -> [Target] {
    var visited = Set<String>()
    var unvisited = names
    while let name = unvisited.popLast() {
        guard let target = targets.first(where: { $0.name == name }) else {
            fatalError("MASTERGATE_TESTS asks for \(name), which is no target; name a folder of Tests without its ending 'Tests'")
        }
        guard visited.insert(name).inserted else { continue }
        for case .byNameItem(let dependency, _) in target.dependencies { unvisited.append(dependency) }
    }
    return targets.filter { visited.contains($0.name) }
}

// SwiftPM links all tests into one bundle, and builds every target for it. `MASTERGATE_TESTS='Sentinel Watch'` leaves out the others.
let chosenTests = Context.environment["MASTERGATE_TESTS", default: ""].split(separator: " ").map { "\($0)Tests" }
if !chosenTests.isEmpty {
    package.targets = needed(by: chosenTests, among: package.targets)
    if !package.targets.contains(where: { $0.name == "mastergate" }) { package.products = [] }
}
