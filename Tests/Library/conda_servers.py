"""Installs Redis and Valkey from conda-forge below .build/servers, for tests that need other versions than the system's.

Run as a program, it installs the named servers and prints their paths.
"""

import fcntl
import re
import shutil
import subprocess
import sys
from pathlib import Path

FOLDER = Path(__file__).resolve().parents[2] / ".build" / "servers"

# The package of each server. Its program has the same name.
PACKAGES = {
    "redis-6.2": "redis-server=6.2",
    "redis-7.4": "redis-server=7.4",
    "redis": "redis-server",
    "valkey": "valkey-server",
}


class InstallError(Exception):
    """A server could not be installed. The text says why."""


def install(name: str) -> Path:
    """Returns the path of the server's program. An earlier installation is kept: delete its folder to get a newer version."""
    if name not in PACKAGES:
        raise InstallError(f"there is no server named {name}; choose from {', '.join(PACKAGES)}")
    prefix = FOLDER / name
    program = prefix / "bin" / PACKAGES[name].partition("=")[0]
    # An interrupted installation may have the program but not its libraries.
    complete = prefix / ".complete"
    FOLDER.mkdir(parents=True, exist_ok=True)
    with open(FOLDER / f"{name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (complete.exists() and program.exists()):
            _create(prefix, PACKAGES[name])
            if not program.exists():
                raise InstallError(f"the package {PACKAGES[name]} has no bin/{program.name}")
            complete.touch()
    return program


def version(program: Path | str) -> str:
    """Returns what the program says it is, such as "Redis 7.4.7"."""
    text = subprocess.run([program, "--version"], capture_output=True, text=True, check=True, timeout=60).stdout
    match = re.search(r"v=(\S+)", text)
    return f"{'Valkey' if 'valkey' in (text + Path(program).name).lower() else 'Redis'} {match[1] if match else text.strip()}"


def _create(prefix: Path, package: str) -> None:
    micromamba = shutil.which("micromamba")
    if micromamba is None:
        raise InstallError(f"micromamba is not on the PATH; it is needed to install {package} from conda-forge")
    shutil.rmtree(prefix, ignore_errors=True)
    command = [micromamba, "create", "-y", "-q", "-p", str(prefix), "--override-channels", "-c", "conda-forge", package]
    try:
        result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=900)
    except subprocess.TimeoutExpired:
        raise InstallError(f"micromamba did not install {package} within 15 minutes") from None
    if result.returncode != 0:
        raise InstallError(f"micromamba could not install {package} from conda-forge:\n{result.stdout.strip()[-2000:]}")


if __name__ == "__main__":
    try:
        for argument in sys.argv[1:] or PACKAGES:
            print(install(argument))
    except InstallError as error:
        print(error, file=sys.stderr)
        sys.exit(2)
