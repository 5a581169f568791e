"""The program under test."""

import contextlib
import http.client
import itertools
import json
import os
import signal

from clients import RESPClient
from processes import HOST, wait_until

# PROMISE_DEFAULTS=1 runs Mastergate as users do: with its own timers and threads.
USES_DEFAULTS = bool(os.environ.get("PROMISE_DEFAULTS"))
# No timer may run out because the machine is busy.
CALM_SETTINGS = {
    "threads": 1,
    "failover.hold": "20m",
    "failover.stall_limit": "1h",
    "redis.connect_timeout": "1m",
    "redis.probe_timeout": "1m",
    "redis.command_timeout": "10m",
    "redis.idle_link_timeout": "10m",
    "redis.tcp_user_timeout": "0",
    "sentinel.connect_timeout": "1m",
    "sentinel.silence_timeout": "1m",
    "client.login_timeout": "10m",
    "http.header_timeout": "10m",
    "http.idle_timeout": "0",
}
# A test writes the file before it asks for a reload, and finds its commands on the admin port by their keys.
SETTINGS = {"reload_on_change": False, "admin.hide_keys": False} | ({} if USES_DEFAULTS else CALM_SETTINGS)

# Among the settings, the limit of open files for the process.
OPEN_FILES = "open files"


class Gate:
    def __init__(self, workspace, program, settings, logins=()):
        # What its Redis clients send with AUTH, in turn.
        self.logins = itertools.cycle(logins or [None])
        self.resp_port, self.http_port, self.admin_port = workspace.port(), workspace.port(), workspace.port()
        settings = dict(settings)
        launcher = ["prlimit", f"--nofile={settings.pop(OPEN_FILES)}"] if OPEN_FILES in settings else []
        # None stands for Mastergate's default.
        self.settings = {name: value for name, value in (SETTINGS | settings).items() if value is not None}
        for name, port in [("listen", self.resp_port), ("http", self.http_port), ("admin", self.admin_port)]:
            self.settings[f"{name}.address"] = f"{HOST}:{port}"
        self.settings["readiness"] = "all"
        folder = workspace.subfolder(f"mastergate-{len(workspace.processes)}")
        self.file = folder / "mastergate.yaml"
        self.file.write_text(json.dumps(self.settings, indent=2))
        self.process = workspace.start([*launcher, program, "--config", self.file], folder)
        wait_until(lambda: self.status_of(self.admin_port, "GET", "/livez") == 200, "Mastergate has started")

    def await_ready(self):
        wait_until(lambda: self.status_of(self.admin_port, "GET", "/readyz") == 200, "Mastergate is ready")

    def client(self):
        """A new client of the Redis port, which has logged in if only clients can."""
        return RESPClient(self.resp_port).logged_in(next(self.logins))

    def keep_one_login(self):
        """Makes all further clients the same user. Different users never share a link."""
        self.logins = itertools.repeat(next(self.logins))

    def rewrite(self, changes):
        self.settings = {name: value for name, value in (self.settings | changes).items() if value is not None}
        self.file.write_text(json.dumps(self.settings, indent=2))

    def command(self, *words):
        with contextlib.closing(RESPClient(self.admin_port)) as console:
            return console.call("MASTERGATE", *words)

    def reload(self, changes):
        self.rewrite(changes)
        self.process.child.send_signal(signal.SIGHUP)

    def status_of(self, port, method, path):
        self.process.assert_alive()
        with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=60)) as connection:
            try:
                connection.request(method, path)
            except ConnectionRefusedError:
                return None
            return connection.getresponse().status

    def admin(self, method, path):
        with contextlib.closing(http.client.HTTPConnection(HOST, self.admin_port, timeout=60)) as connection:
            connection.request(method, path)
            return connection.getresponse().read().decode()

    def log(self):
        return self.process.log.read_text(errors="replace")

    def catch_up(self):
        """Returns when the worker thread has handled what happened before the call. It answers this path by itself."""
        for _ in range(2):
            assert self.status_of(self.http_port, "GET", "/favicon.ico")

    def peak_memory(self):
        return int(self.process.status("VmHWM")) * 1024
