"""What the command line answers to questions and mistakes."""

from clinic import Clinic, alone
from matrix import expect
from selection import thorough


@alone()
def test_mistakes_get_help_for_their_command(cell):
    answers = {"docter --json": "did you mean doctor?", "status --admin :x": "Usage: mastergate status", "doctor --sentinal x": "--sentinel?"}
    with Clinic(cell) as clinic:
        for line, answer in answers.items():
            result = clinic.run(*line.split())
            expect(result.returncode == 64 and answer in result.stderr, result)


@alone()
def test_mistakes_in_the_settings_point_to_the_short_help(cell):
    causes = {"--sentinel": "Missing value", "run -x": "Unknown option '-x'", "--bogus": "unknown flag --bogus", "a.yaml": "--config a.yaml"}
    with Clinic(cell) as clinic:
        for line, cause in causes.items():
            result = clinic.run(*line.split())
            expect(result.returncode == 64 and cause in result.stderr, result)
            expect("mastergate --help" in result.stderr and "run --help" not in result.stderr and "--help-all" not in result.stderr, result)


@alone()
def test_help_begins_with_the_usage_and_the_subcommands(cell):
    with Clinic(cell) as clinic:
        text = clinic.run("--help").stdout
        expect(text.index("USAGE:") < text.index("\n  demo ") < text.index("--sentinel"), text)


@alone()
@thorough
def test_help_leaves_the_settings_to_run(cell):
    with Clinic(cell) as clinic:
        text = clinic.run("doctor", "--help").stdout
        expect(text.count("\n") < 40 and "mastergate run --help" in " ".join(text.split()), text)
        text = clinic.run("check-config", "--help").stdout
        expect(text.count("\n") < 40 and "--access" in text and "mastergate help check-config" in " ".join(text.split()), text)
        result = clinic.run()
        expect(result.returncode == 78 and "mastergate --help" in result.stderr and "mastergate demo" in result.stderr, result)
