#!/usr/bin/env python3
"""Opens the listening pages of Browsers.md in Chromium, takes Redis away for a minute, and checks that each page hears again.

python3 Tests/Applications/test_browser_outage.py [--program path/to/mastergate]
"""

import argparse
import functools
import re
import socket
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

from backends import start_server
from blocking_redis import Redis
from programs import ROOT, free_ports, start
from test_browser import DevTools
from waiting import wait

GUIDE = Path(ROOT) / "Sources/mastergate/Documentation.docc/Browsers.md"
OUTAGE_SECONDS = 60
ORIGIN = "http://localhost:8000"


def blocks(language: str, word: str) -> list[str]:
    return [text for text in re.findall(rf"```{language}\n(.*?)```", GUIDE.read_text(), re.S) if word in text]


def start_gateway(program: str, folder: Path, redis_port: int, page: str) -> int:
    """Returns the port of a gateway that is set up as the guide says for this page."""
    port = int(free_ports(1)[0])
    flags = ["--upstream", f"127.0.0.1:{redis_port}", "--listen", "off", "--admin", "off", "--http", f"127.0.0.1:{port}"]
    if "_token" in page:
        (folder / "tokens.yaml").write_text(blocks("yaml", "tokens.yaml")[0])
        flags += ["--http-tokens", str(folder / "tokens.yaml")]
    with (folder / f"{port}.log").open("w") as log:
        start([program, "run", "--http-cors-origins", ORIGIN, *flags], log)
    wait("the gateway", lambda: socket.create_connection(("127.0.0.1", port), 1))
    return port


def hears(browser: DevTools, session: str, redis_port: int, text: str) -> bool:
    redis = Redis(redis_port)
    redis.command("PUBLISH", "news", text)
    redis.command("XADD", "temperatures", "*", "celsius", text)
    redis.command("XADD", "public:news", "*", "text", text)
    return text in browser.evaluate(session, "document.body.innerText")


def run(program: str, folder: Path, browser: DevTools) -> None:
    server = start_server(folder)
    pages = blocks("html", "new EventSource")
    if not pages:
        raise SystemExit(f"{GUIDE} has no page with an EventSource")
    sessions = []
    for number, page in enumerate(pages):
        port = start_gateway(program, folder, server.port, page)
        sessions.append(browser.open(f"{ORIGIN}/page{number}.html", page.replace(":7379", f":{port}"))[0])

    def await_all(text: str) -> None:
        for number, session in enumerate(sessions, 1):
            wait(f"page {number} to hear {text}", functools.partial(hears, browser, session, server.port, text))
        print(f"{len(sessions)} pages hear {text}", flush=True)

    await_all("before the outage")
    server.kill()
    time.sleep(OUTAGE_SECONDS)
    server.start()
    await_all("after the outage")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=str(Path(ROOT) / ".build/release/mastergate"))
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="mastergate-browser", ignore_cleanup_errors=True) as folder:
        browser = DevTools(str(Path(folder) / "profile"))
        try:
            run(options.program, Path(folder), browser)
        finally:
            browser.end()


if __name__ == "__main__":
    main()
