"""Real libraries that send everything over one connection write without pause through a planned failover and a crash.

node-redis (Debian) and valkey-glide (PyPI) each append 1,000 numbered values a second to a list, and await no reply before the next call.
Mastergate has its default settings, except that `failover.hold` is written out, as the manual asks where the timeout of valkey-glide is raised.
After each disturbance, each library must catch up while it goes on sending. The planned failover may cause no error and no loss, and the
crash no error but UNKNOWN. No value may be stored twice.
"""

import collections
import os
import subprocess
import threading
import time

import programs
from backends import SentinelGroup
from blocking_redis import Redis
from environments import environment
from waiting import wait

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
        assert not lost and not library.errors, library.name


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
        assert not doubled and all("UNKNOWN" in error for error in library.errors), (library.name, set(library.errors))


def test_libraries_catch_up_after_a_planned_failover_and_a_crash(program, start_mastergate, tmp_path):
    commands = {
        "node-redis": ["node", "-e", NODE_REDIS],
        "valkey-glide": [str(environment("steady-libraries", GLIDE) / "bin/python"), "-c", VALKEY_GLIDE],
    }
    group = SentinelGroup(tmp_path, DOWN_AFTER_MILLISECONDS)
    ports = start_mastergate(group.flag, "--failover-hold=15s")
    wait("the replicas to follow", group.is_in_sync)
    libraries = [Library(name, command, ports.listen) for name, command in commands.items()]
    for library in libraries:
        library.await_catching_up(time.monotonic() + 1, seconds=30)
    check_planned_failover(program, f"{HOST}:{ports.admin}", ports.listen, libraries)
    check_crash(group, ports.listen, libraries)
