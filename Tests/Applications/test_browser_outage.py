"""Opens the listening pages of Browsers.md in Chromium, takes Redis away for a minute, and checks that each page hears again."""

import functools
import re
import time
from pathlib import Path

from backends import start_server
from blocking_redis import Redis
from programs import ROOT
from waiting import wait

GUIDE = Path(ROOT) / "Sources/mastergate/Documentation.docc/Browsers.md"
OUTAGE_SECONDS = 60
ORIGIN = "http://localhost:8000"


def blocks(language, word):
    return [text for text in re.findall(rf"```{language}\n(.*?)```", GUIDE.read_text(), re.S) if word in text]


def hears(browser, session, redis_port, text):
    redis = Redis(redis_port)
    redis.command("PUBLISH", "news", text)
    redis.command("XADD", "temperatures", "*", "celsius", text)
    redis.command("XADD", "public:news", "*", "text", text)
    return text in browser.evaluate(session, "document.body.innerText")


def test_pages_of_the_guide_hear_again_after_an_outage(browser, start_mastergate, tmp_path):
    server = start_server(tmp_path)
    (tmp_path / "tokens.yaml").write_text(blocks("yaml", "tokens.yaml")[0])
    sessions = []
    for number, page in enumerate(blocks("html", "new EventSource")):
        tokens = [f"--http-tokens={tmp_path}/tokens.yaml"] if "_token" in page else []
        port = start_mastergate(f"--upstream=127.0.0.1:{server.port}", "--http-cors-origins", ORIGIN, *tokens).http
        sessions.append(browser.open(f"{ORIGIN}/page{number}.html", page.replace(":7379", f":{port}"))[0])
    assert sessions, f"{GUIDE} has no page with an EventSource"

    def await_all(text):
        for number, session in enumerate(sessions, 1):
            wait(f"page {number} to hear {text}", functools.partial(hears, browser, session, server.port, text))

    await_all("before the outage")
    server.kill()
    time.sleep(OUTAGE_SECONDS)
    server.start()
    await_all("after the outage")
