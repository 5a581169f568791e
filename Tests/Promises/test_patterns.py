"""The servers get the pattern of KEYS and SCAN, also where they know the keys by other names."""

from clients import HTTP, RESP2
from matrix import expect, expect_equal, promise
from stages import CALM

OTHER_KEYS = 200
KEY_BYTES = 5000


def scan(client, pattern):
    cursor = "0"
    keys = []
    for _ in range(100):
        cursor, page = client.must("SCAN", cursor, "MATCH", pattern, "COUNT", 10_000)
        keys += page
        if cursor == "0":
            break
    return keys


@promise(CALM, [RESP2, HTTP], command=["KEYS", "SCAN"])
def test_narrow_pattern_fetches_few_keys(cell, command):
    def sent_bytes():
        return sum(int(server.info("stats")["total_net_output_bytes"]) for server in cell.home.servers)

    client = cell.connect()
    client.must("SET", cell.key("worker:1"), 1)
    others = [cell.layout.stored_name(cell.key(str(number).zfill(KEY_BYTES))) for number in range(OTHER_KEYS)]
    cell.home.master.direct.must("MSET", *(word for key in others for word in (key, 1)))
    cell.home.settle()
    before = sent_bytes()
    keys = client.must("KEYS", cell.key("worker:*")) if command == "KEYS" else scan(client, cell.key("worker:*"))
    count = sent_bytes() - before
    cell.home.master.direct.must("DEL", *others)
    expect_equal(keys, [cell.key("worker:1")], command)
    expect(count < OTHER_KEYS * KEY_BYTES, f"the servers have sent {count} bytes")
