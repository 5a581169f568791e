"""Virtual environments below .build/environments, with packages from PyPI.

Run as a program, with a name and packages, it prints the folder of that environment.
"""

import fcntl
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

FOLDER = Path(__file__).resolve().parents[2] / ".build" / "environments"


def environment(name: str, *packages: str) -> Path:
    """Returns its folder. It is made anew when the packages change, and after an interrupted installation."""
    folder = FOLDER / name
    stamp = folder / ".packages"
    FOLDER.mkdir(parents=True, exist_ok=True)
    with (FOLDER / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp.exists() or stamp.read_text() != "\n".join(packages):
            print(f"installing from PyPI: {' '.join(packages)}", file=sys.stderr, flush=True)
            venv.create(folder, with_pip=True, clear=True, symlinks=True)
            subprocess.run([folder / "bin/pip", "install", "-q", "--disable-pip-version-check", *packages], check=True, stdout=sys.stderr)
            stamp.write_text("\n".join(packages))
    return folder


def libraries(name: str, *packages: str) -> str:
    """Returns the folder from which those packages are imported."""
    return sysconfig.get_path("purelib", "venv", {"base": str(environment(name, *packages))})


if __name__ == "__main__":
    print(environment(*sys.argv[1:]))
