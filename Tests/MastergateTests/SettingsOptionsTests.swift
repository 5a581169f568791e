import ArgumentParser
import EventLoop
import Settings
import TestSupport
import Testing

@testable import mastergate

@Suite("Command-line options", .exclusive) struct SettingsOptionsTests {
    /// All flags in one test, because ArgumentParser takes a fifth of a second for this many options in a debug build.
    @Test("every setting has a flag") func everySettingHasAFlag() throws {
        let options = try RunCommand.parse(SettingKey.all.flatMap { ["--" + $0.flag, $0.path] })
        let given = Dictionary(options.given.map { ($0.flag, $0.value) }, uniquingKeysWith: { first, _ in first })
        #expect(given == Dictionary(uniqueKeysWithValues: SettingKey.all.map { ($0.flag, $0.path) }))
        #expect(options.given.count == SettingKey.all.count)
    }

    @Test("the values of a repeated flag add up for lists; otherwise the last one counts") func valuesOfARepeatedFlagAddUpForLists() throws {
        let options = try RunCommand.parse(SettingKey.all.flatMap { ["--" + $0.flag, "x", "--" + $0.flag, "y"] })
        for key in SettingKey.all {
            let values = options.given.filter { $0.flag == key.flag }.map(\.value)
            #expect(values == (key.type.isList ? ["x", "y"] : ["y"]), "\(key.path)")
        }
    }

    @Test("the flag derived from the path works as well as a shorter one")
    func bothSpellings() throws {
        let keys = SettingKey.all.filter { $0.flags.count > 1 }
        #expect(keys.count == 9 && keys.allSatisfy { $0.flags[1] == String($0.path.map { $0 == "." || $0 == "_" ? "-" : $0 }) })
        let options = try RunCommand.parse(keys.flatMap { ["--" + $0.flags[1], $0.path] })
        #expect(options.given.map(\.value).sorted() == keys.map(\.path).sorted())
        let help = RunCommand.helpMessage(columns: 1000)
        for name in SettingKey.all.flatMap(\.environmentNames) { #expect(help.contains(name)) }
    }

    @Test(
        "an unknown flag is named in the error, not its value",
        arguments: [
            (["--sentinels", "127.0.0.1:1"], "--sentinels; did you mean --sentinel?"),
            (["run", "--upstrem=x"], "--upstrem; did you mean --upstream?"),
            (["--upstream", "r", "--listn", "x"], "--listn; did you mean --listen?"),
            (["check-config", "--password", "x"], "--password"), (["webdis.json", "--nonsense"], "--nonsense"),
            (["--http-acl", "-get", "--x"], "--x"), (["--", "--x"], nil), (["--http-acl", "--x"], nil), (["--listen", "off"], nil),
            (["failover", "--x"], nil), (["--help"], nil), (["--version"], nil), (["run", "--help-all"], nil),
            (["--config", "f", "--print-config"], nil), ([], nil), (["--sentinel-addresses", "h"], nil),
        ] as [([String], String?)])
    func wrongFlags(arguments: [String], named: String?) {
        let problem = FlagCheck.problem(arguments)
        #expect((problem == nil) == (named == nil))
        if let named { #expect(problem?.contains("unknown flag " + named) == true) }
    }

    @Test(
        "--tls needs no value, and takes no file for one",
        arguments: [
            (["--tls"], ["--tls=true"]), (["--tls", "--tls-ca", "a"], ["--tls=true", "--tls-ca", "a"]),
            (["--tls", "m.yaml"], ["--tls=true", "m.yaml"]), (["--redis-tls", "no"], ["--redis-tls", "no"]),
        ])
    func tlsSwitch(arguments: [String], completed: [String]) { #expect(FlagCheck.completed(arguments) == completed) }

    @Test("the short help shows seventeen settings, all of which exist")
    func shortHelp() {
        let shown = RootHelp.text.split(separator: "\n").compactMap { line in
            line.hasPrefix("  --") ? line.dropFirst(4).prefix { $0 != " " } : nil
        }.map(String.init)
        let known = SettingKey.all.flatMap(\.flags) + ["config"]
        #expect(shown.count == 17 && shown.allSatisfy { known.contains($0) }, "\(shown)")
    }

    @Test("the help lists every setting") func helpNamesEverySetting() {
        let help = RunCommand.helpMessage(columns: 1000)
        for key in SettingKey.all { #expect(help.contains(key.help), "\(key.path)") }
    }

    @Test("'run' is the default command") func runIsTheDefault() throws {
        let command = try Mastergate.parseAsRoot(["--sentinel", "h:26379"])
        let run = try #require(command as? RunCommand)
        #expect(run.given.map(\.value) == ["h:26379"])
        let settings = try run.source.load().settings
        #expect(settings.sentinel.addresses.map(\.description) == ["h:26379"])
    }

    @Test("a command line of settings alone means the same with and without ArgumentParser")
    func plainCommandLines() throws {
        for arguments in [
            ["--upstream", "a:1", "--http=b:2", "--http-acl", "+get", "--http-acl", "+set"],
            ["run", "--config", "f", "--webdis-config=w", "--listen=off"],
            ["--listen-address", "a", "--listen", "b"], [],
        ] {
            let parsed = try #require(try Mastergate.parseAsRoot(arguments) as? RunCommand).source
            let plain = try #require(SettingsSource(plain: arguments))
            #expect(plain.config == parsed.config && plain.webdisConfig == parsed.webdisConfig)
            for key in SettingKey.all {
                func values(_ source: SettingsSource) -> [String] { source.given.filter { key.flags.contains($0.flag) }.map(\.value) }
                #expect(key.type.isList ? values(plain) == values(parsed) : values(plain).last == values(parsed).last, "\(key.path)")
            }
        }
    }

    @Test(
        "ArgumentParser reads every command line that is more than settings",
        arguments: [
            ["--help"], ["--version"], ["--print-config", "--upstream", "a"], ["webdis.json"], ["check-config", "--listen", "off"], ["--listen"],
            ["--listen", "--http"], ["--listen="], ["--listen", ""], ["--", "x"], ["--nonsense", "x"], ["-h"], ["run", "run"],
        ])
    func otherCommandLines(arguments: [String]) { #expect(SettingsSource(plain: arguments) == nil) }

    @Test("subcommands are parsed, and unknown flags are errors") func commandsParse() throws {
        #expect(try Mastergate.parseAsRoot(["check-config", "--config", "f"]) is CheckConfigCommand)
        #expect(try Mastergate.parseAsRoot(["run", "--print-config", "--upstream", "r"]) is RunCommand)
        #expect(throws: (any Error).self) { try Mastergate.parseAsRoot(["--no-such-flag", "x"]) }
    }

    @Test("a subcommand parses its own command line, and leaves help and errors to the root") func subcommandsAlone() {
        #expect((Mastergate.subcommand(for: ["migrate", "old", "--config", "f"]) as? MigrateCommand)?.pool == "old")
        #expect((Mastergate.subcommand(for: ["--config", "f", "--print-config"]) as? RunCommand)?.source.config == "f")
        for arguments in [[], ["--help"], ["help", "status"], ["status", "--help"], ["status", "--version"], ["status", "--nonsense"]] {
            #expect(Mastergate.subcommand(for: arguments) == nil, "\(arguments)")
        }
    }

    @Test("files that cannot be read or are too large are errors") func filesAreBounded() throws {
        #expect(throws: BoundedFile.Failure.self) { try BoundedFile.read("/no/such/file") }
        #expect(throws: BoundedFile.Failure.self) { try BoundedFile.read("/dev/zero") }
        #expect(try BoundedFile.read("/dev/null").isEmpty)
        #expect(try BoundedFile.names(in: "/dev")?.contains("null") == false, "reading a device or a pipe may never end")
    }
}
