#!/usr/bin/env python3
"""Real libraries that send everything over one connection write without pause through a planned failover and a crash.

    make steady-libraries
    python3 Tests/Applications/test_steady_libraries.py --program .build/debug/mastergate

node-redis (Debian) and valkey-glide (PyPI) each append 1,000 numbered values a second to a list, and await no reply before the next call.
Mastergate has its default settings. After each disturbance, each library must catch up while it goes on sending. The planned failover
may cause no error and no loss, and the crash no error but UNKNOWN. No value may be stored twice. It ends with 1 otherwise.
"""

import argparse
import collections
import os
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

import programs
from backends import SentinelGroup
from blocking_redis import Redis
from environments import environment
from programs import free_port
from waiting import wait, wait_for

GLIDE = "valkey-glide==2.6.2"
HOST = "127.0.0.1"
DOWN_AFTER_MILLISECONDS = 3000
USUAL_LAG_MILLISECONDS = 200
CATCHING_UP_SECONDS_MAX = 5

# Each program takes a port and a key. For each call it prints the number, the milliseconds that the call took, and its error if any.
NODE_REDIS = """
const [port, key] = process.argv.slice(1)
const client = require('redis').createClient({ socket: { host: '127.0.0.1', port: Number(port) } })
client.on('error', error => console.log(-1, 0, error.message))
client.connect().then(() => {
  const began = Date.now()
  let count = 0
  setInterval(() => {
    while (count < Date.now() - began) {
      const number = count++
      const report = error => console.log(number, Date.now() - began - number, error)
      client.rPush(key, String(number).padEnd(500)).then(() => report(''), error => report(error.message))
    }
  }, 2)
  setTimeout(() => process.exit(1), 300000)
})
"""

VALKEY_GLIDE = """
import asyncio, sys, time
from glide import GlideClient, GlideClientConfiguration, GlideError, NodeAddress

async def main(port, key):
    address = NodeAddress("127.0.0.1", int(port))
    client = await GlideClient.create(GlideClientConfiguration([address], request_timeout=45_000, inflight_requests_limit=100_000))
    began = time.monotonic()

    def milliseconds():
        return int((time.monotonic() - began) * 1000)

    async def call(number):
        error = ""
        try:
            await client.rpush(key, [str(number).ljust(500)])
        except GlideError as failure:
            error = " ".join(str(failure).split()) or repr(failure)
        print(number, milliseconds() - number, error, flush=True)

    async with asyncio.TaskGroup() as calls:
        for number in range(300_000):
            if number > milliseconds():
                await asyncio.sleep(0.002)
            calls.create_task(call(number))

asyncio.run(main(*sys.argv[1:]))
"""


class Library:
    """A running program, and what it has reported. Its name is also its key."""

    def __init__(self, name: str, command: list[str], port: int) -> None:
        self.name = name
        self.acknowledged: list[int] = []
        self.errors: list[str] = []
        # When the last call began that was acknowledged without delay.
        self.prompt_call_at = 0.0
        environment = os.environ | {"NODE_PATH": "/usr/share/nodejs"}
        self.process = subprocess.Popen([*command, str(port), name], stdout=subprocess.PIPE, text=True, env=environment)
        programs.PROCESSES.append(self.process)
        threading.Thread(target=self.read_reports, daemon=True).start()

    def read_reports(self) -> None:
        assert self.process.stdout
        for line in self.process.stdout:
            if not line.endswith("\n"):
                return
            number, milliseconds, error = line.rstrip("\n").split(" ", 2)
            if error:
                self.errors.append(error)
                continue
            self.acknowledged.append(int(number))
            if int(milliseconds) <= USUAL_LAG_MILLISECONDS:
                self.prompt_call_at = time.monotonic() - int(milliseconds) / 1000

    def await_catching_up(self, served_at: float, seconds: float = CATCHING_UP_SECONDS_MAX) -> None:
        wait(f"{self.name} to catch up", lambda: self.prompt_call_at > served_at, seconds)


def stored_numbers(port: int, library: Library) -> collections.Counter[int]:
    return collections.Counter(int(value) for value in Redis(port).command("LRANGE", library.name, 0, -1))


def check_planned_failover(program: str, admin: str, port: int, libraries: list[Library]) -> None:
    subprocess.run([program, "failover", "--admin", admin], check=True, capture_output=True, timeout=40)
    served_at = time.monotonic()
    for library in libraries:
        library.await_catching_up(served_at)
        acknowledged = set(library.acknowledged)
        lost = acknowledged - set(stored_numbers(port, library))
        if lost or library.errors:
            sys.exit(f"In the planned failover, {library.name} has lost {len(lost)} writes, and has got the errors {set(library.errors)}.")
        print(f"ok  {library.name}: a planned failover, without an error or a loss in {len(acknowledged):,} writes")


def check_crash(group: SentinelGroup, port: int, libraries: list[Library]) -> None:
    wait("the replicas to follow", group.is_in_sync)
    master = group.servers[group.master()].process.child
    master.kill()
    master.wait(30)
    wait("the next master", lambda: Redis(port).command("SET", "calm", 1) == "OK")
    served_at = time.monotonic()
    for library in libraries:
        library.await_catching_up(served_at)
    for library in libraries:
        doubled = [number for number, count in stored_numbers(port, library).items() if count > 1]
        if doubled or any("UNKNOWN" not in error for error in library.errors):
            sys.exit(f"In the crash, {len(doubled)} writes of {library.name} have run twice. Its errors: {set(library.errors)}.")
        print(f"ok  {library.name}: a crash, with {len(library.errors)} calls of unknown outcome and none run twice")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=os.path.join(programs.ROOT, ".build/release/mastergate"))
    program = parser.parse_args().program
    commands = {
        "node-redis": ["node", "-e", NODE_REDIS],
        "valkey-glide": [str(environment("steady-libraries", GLIDE) / "bin/python"), "-c", VALKEY_GLIDE],
    }
    with tempfile.TemporaryDirectory(prefix="mastergate-steady-", ignore_cleanup_errors=True) as folder:
        group = SentinelGroup(folder, DOWN_AFTER_MILLISECONDS)
        port, admin = free_port(), f"{HOST}:{free_port()}"
        sentinels = ",".join(f"{HOST}:{sentinel}" for sentinel in group.sentinels)
        programs.start([program, "run", "--sentinel", sentinels, "--listen", f"{HOST}:{port}", "--http", "off", "--admin", admin], subprocess.DEVNULL)
        wait_for(port)
        wait("the replicas to follow", group.is_in_sync)
        libraries = [Library(name, command, port) for name, command in commands.items()]
        for library in libraries:
            library.await_catching_up(time.monotonic() + 1, seconds=30)
        check_planned_failover(program, admin, port, libraries)
        check_crash(group, port, libraries)
        programs.end_all()


if __name__ == "__main__":
    main()
