"""What the images of the tests are filled with: the Redis that the manifests name, and a program that is built already."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

import conda_servers

ROOT = Path(__file__).resolve().parents[2]


def redis_tag() -> str:
    """Returns the tag of the Redis image in k8s/ and docker/, such as "7.4-bookworm". All manifests must agree on it."""
    manifests = [*(ROOT / "k8s").rglob("*.yaml"), *(ROOT / "docker").rglob("*.yaml")]
    tags: set[str] = {tag for path in manifests for tag in re.findall(r"^\s*image: .*\bredis:([\w.-]+)", path.read_text(), re.M)}
    if len(tags) != 1:
        raise AssertionError(f"the manifests must name one Redis image, but have the tags {sorted(tags)}")
    return tags.pop()


def check_redis_version(who: str, answer: str) -> str:
    """Returns the version in `answer`, the output of `redis-server --version`. Fails unless the manifests' tag stands for it."""
    wanted = _redis_version()
    found = re.search(r"Redis server v=(\S+)", answer)
    if not found or not f"{found[1]}.".startswith(f"{wanted}."):
        raise AssertionError(f"the manifests name Redis {wanted}, but {who} runs: {answer.strip()}")
    return found[1]


def redis_steps(context: str) -> str:
    """Copies conda-forge's Redis into a build context, and returns the lines of a Dockerfile that install it."""
    try:
        programs = conda_servers.install(f"redis-{_redis_version()}").parent
    except conda_servers.InstallError as error:
        raise AssertionError(str(error)) from None
    # The programs look for their libraries in ../lib.
    target = Path(context, "redis")
    for name in ("redis-server", "redis-cli"):
        _copy(programs / name, target / "bin" / name)
        for library in _own_libraries(programs / name):
            _copy(library, target / "lib" / library.name)
    for name in ("redis-sentinel", "redis-check-aof", "redis-check-rdb"):
        (target / "bin" / name).symlink_to("redis-server")
    return "COPY redis /opt/redis\nRUN ln -s /opt/redis/bin/* /usr/local/bin/\n"


def program_dockerfile(program: str, base: str, context: str) -> str:
    """Copies Mastergate into a build context, and returns the last stage of docker/Dockerfile for it."""
    stage = (ROOT / "docker" / "Dockerfile").read_text().split("FROM ${RUN_IMAGE}\n")[1]
    _copy(Path(program), Path(context, "mastergate"))
    # A debug build needs the toolchain's libraries, at the place where it was linked to them.
    libraries = ""
    for library in _own_libraries(Path(program)):
        _copy(library, Path(context, "libraries", library.relative_to("/")))
        libraries = "COPY libraries /\n"
    return f"FROM {base}\n" + stage.replace("COPY --from=build /out/mastergate", libraries + "COPY mastergate")


def _redis_version() -> str:
    return redis_tag().partition("-")[0]


def _own_libraries(program: Path) -> list[Path]:
    """The shared libraries that the program needs beside the system's."""
    listing = subprocess.run(["ldd", program], capture_output=True, text=True, timeout=60).stdout
    return [Path(path) for path in re.findall(r"=> (/\S+)", listing) if not re.match(r"(/usr)?/lib(64|/[\w-]+-gnu)/", path)]


def _copy(source: Path, target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source, target)
