"""The dimensions of `mastergate migrate`, from one server to the topology."""

import contextlib
import json
import tempfile
from pathlib import Path

import backends
from servers import Server

from dimensions.configuration import pool_of
from dimensions.trial import SINGLE, Command, Dimension, Trial, expect


def key_count(server: Server) -> int:
    return sum(int(text.partition(",")[0].removeprefix("keys=")) for text in server.info("keyspace").values())


def migrate(trial: Trial, commands: list[Command], keys: int) -> None:
    """The command compares each key with its copy, and fails if they differ."""
    folder = Path(trial.enter_context(tempfile.TemporaryDirectory()))
    source = Server(trial.enter_context(contextlib.closing(backends.open_workspace(folder))), configuration=["databases 1024"])
    source.start()
    source.direct.pipeline(*commands)
    file = folder / "mastergate.yaml"
    file.write_text(json.dumps({"upstream": source.address, "moves_to": "new", "pools": {"new": pool_of(trial)}}))
    trial.meter.run("migrate", "--config", str(file))
    expect(sum(map(key_count, trial.masters)), keys)


@Dimension(500, is_subcommand=True)
def migrate_keys(trial: Trial) -> None:
    migrate(trial, [["SET", key, "value"] for key in trial.names()], trial.size)


@Dimension(3000, (SINGLE,), is_subcommand=True)
def migrate_set_members(trial: Trial) -> None:
    migrate(trial, [["SADD", "set", *trial.names()]], 1)


@Dimension(50, (SINGLE,), is_subcommand=True)
def migrate_databases(trial: Trial) -> None:
    migrate(trial, [command for database in range(trial.size) for command in (["SELECT", database], ["SET", "key", "value"])], trial.size)
