"""The dimensions of one request over HTTP/1.1, and of its answer."""

import base64
import gzip
import json
from xml.etree import ElementTree

from clients import HTTPClient, encoded, path_of

from dimensions.commands import NESTED_REPLIES, NESTING_SCRIPT
from dimensions.trial import Dimension, Trial, expect

ELEMENTS = 5000
# A reply that is only passed on costs so little that the copies of a growing buffer would decide the ratio at a smaller size.
UNCHANGED_ELEMENTS = 20_000
# For a request whose limit is too low for one of them to be worth counting.
REPEATS = 20


def fetch(client: HTTPClient, path: str, body: bytes | None = None, fields: dict[str, str] | None = None, status: int = 200) -> bytes:
    client.request("GET" if body is None else "POST", path, body, fields or {})
    response = client.connection.getresponse()
    answer: bytes = response.read()
    assert response.status == status, f"got {response.status} {answer[:200]!r} instead of {status}"
    return answer


def fetch_once(trial: Trial, path: str, body: bytes | None = None, fields: dict[str, str] | None = None) -> bytes:
    client = trial.http()
    with trial.measured():
        return fetch(client, path, body, fields)


def store_list(trial: Trial) -> list[str]:
    elements = trial.names()
    trial.store(["RPUSH", "list", *elements])
    return elements


@Dimension(ELEMENTS)
def elements_as_json(trial: Trial) -> None:
    elements = store_list(trial)
    expect(json.loads(fetch_once(trial, "/LRANGE/list/0/-1")), {"LRANGE": elements})


@Dimension(ELEMENTS)
def elements_as_text(trial: Trial) -> None:
    elements = store_list(trial)
    expect(fetch_once(trial, "/LRANGE/list/0/-1.txt").decode().splitlines(), elements)


@Dimension(UNCHANGED_ELEMENTS)
def elements_raw(trial: Trial) -> None:
    elements = store_list(trial)
    expect(fetch_once(trial, "/LRANGE/list/0/-1.raw"), encoded([elements]))


@Dimension(ELEMENTS)
def elements_as_messagepack(trial: Trial) -> None:
    wanted = b"".join(bytes([0xA0 | len(element)]) + element.encode() for element in store_list(trial))
    expect(fetch_once(trial, "/LRANGE/list/0/-1.msg")[-len(wanted) :], wanted)


@Dimension(ELEMENTS)
def elements_as_xml(trial: Trial) -> None:
    elements = store_list(trial)
    document = ElementTree.fromstring(fetch_once(trial, "/LRANGE/list/0/-1.xml"))
    expect([each.text for each in document.iter("string")], elements)


@Dimension(ELEMENTS)
def elements_by_gzip(trial: Trial) -> None:
    elements = store_list(trial)
    answer = fetch_once(trial, "/LRANGE/list/0/-1", fields={"Accept-Encoding": "gzip"})
    expect(json.loads(gzip.decompress(answer)), {"LRANGE": elements})


@Dimension(ELEMENTS)
def elements_as_base64(trial: Trial) -> None:
    wanted = [base64.b64encode(element.encode()).decode() for element in store_list(trial)]
    expect(json.loads(fetch_once(trial, "/LRANGE/list/0/-1?encoding=base64")), {"LRANGE": wanted})


def pairs_of(fields: dict[str, str]) -> list[str]:
    return [word for pair in fields.items() for word in pair]


@Dimension(3000)
def hgetall_fields(trial: Trial) -> None:
    fields = dict.fromkeys(trial.names(), "value")
    trial.store(["HSET", "hash", *pairs_of(fields)])
    expect(json.loads(fetch_once(trial, "/HGETALL/hash")), {"HGETALL": fields})


@Dimension(1000)
def xrange_entries(trial: Trial) -> None:
    ids = [f"{1_000_000 + number}-0" for number in range(trial.size)]
    trial.store(*(["XADD", "stream", each, "field", "value"] for each in ids))
    expect(json.loads(fetch_once(trial, "/XRANGE/stream/-/+")), {"XRANGE": [{"id": each, "msg": {"field": "value"}} for each in ids]})


@Dimension(2000)
def entry_fields(trial: Trial) -> None:
    fields = dict.fromkeys(trial.names(), "value")
    trial.store(["XADD", "stream", "1-0", *pairs_of(fields)])
    expect(json.loads(fetch_once(trial, "/XRANGE/stream/-/+")), {"XRANGE": [{"id": "1-0", "msg": fields}]})


# The gateway renders up to 256 levels.
@Dimension(25)
def rendered_nesting(trial: Trial) -> None:
    client = trial.http()
    body = json.dumps(["EVAL", NESTING_SCRIPT, 0, trial.size]).encode()
    with trial.measured():
        for _ in range(5 * NESTED_REPLIES):
            expect(fetch(client, "/", body), b'{"result":%s1%s}' % (b"[" * trial.size, b"]" * trial.size))


@Dimension(5000)
def json_arguments(trial: Trial) -> None:
    expect(json.loads(fetch_once(trial, "/", json.dumps(["RPUSH", "list", *trial.names()]).encode())), {"result": trial.size})


@Dimension(1_200_000)
def json_depth(trial: Trial) -> None:
    """The refusal is the work."""
    client = trial.http()
    with trial.measured():
        fetch(client, "/", b'["SET","key",%s%s]' % (b"[" * trial.size, b"]" * trial.size), status=400)


@Dimension(1900)
def http_pipeline(trial: Trial) -> None:
    trial.reload({"http.max_batch": 20_000})
    client = trial.http()
    with trial.measured():
        expect(client.pipeline(*(["INCR", key] for key in trial.names())), [1] * trial.size)


@Dimension(900)
def http_multi_exec(trial: Trial) -> None:
    client = trial.http()
    with trial.measured():
        expect(client.transaction(*(["INCR", key] for key in trial.home_names())), [1] * trial.size)


@Dimension(400)
def url_segments(trial: Trial) -> None:
    client = trial.http()
    path = path_of("SADD", "set", *trial.names())
    with trial.measured():
        expect([json.loads(fetch(client, path))["SADD"] for _ in range(REPEATS)], [trial.size] + [0] * (REPEATS - 1))


def extra_fields(trial: Trial, request: int) -> dict[str, str]:
    """They differ between requests, so that the parser cannot remember them."""
    return {f"x-field-{number:07}": f"{request:07}" for number in range(trial.size)}


# A request may have 100.
@Dimension(9)
def headers(trial: Trial) -> None:
    trial.store(["SET", "key", "value"])
    client = trial.http()
    with trial.measured():
        for number in range(10 * REPEATS):
            expect(fetch(client, "/GET/key.txt", fields=extra_fields(trial, number)), b"value")


@Dimension(1_000_000)
def body_bytes(trial: Trial) -> None:
    expect(json.loads(fetch_once(trial, "/APPEND/key", b"x" * trial.size)), {"APPEND": trial.size})


@Dimension(5000)
def body_chunks(trial: Trial) -> None:
    client = trial.http()
    # In one write, because the number of reads would otherwise depend on the timing.
    body = b"10\r\n%s\r\n" % (b"x" * 16) * trial.size + b"0\r\n\r\n"
    with trial.measured():
        expect(json.loads(fetch(client, "/APPEND/key", body, {"Transfer-Encoding": "chunked"})), {"APPEND": 16 * trial.size})
