"""A client library names itself by CLIENT SETINFO."""

from clients import RESP, is_error
from matrix import expect, needs_version, promise
from servers import WRITER
from stages import CALM


def named_client(cell, gate=None):
    needs_version(7, 2, feature="CLIENT SETINFO")
    client = cell.connect(gate)
    client.must("CLIENT", "SETINFO", "LIB-NAME", "shop")
    client.must("CLIENT", "SETINFO", "LIB-VER", "1.2")
    return client


@promise(CALM, RESP)
def test_client_info_names_the_library(cell):
    reply = named_client(cell).must("CLIENT", "INFO")
    expect({"lib-name=shop", "lib-ver=1.2"} <= set(reply.split()), f"CLIENT INFO: {reply}")


@promise(CALM, RESP)
def test_wrong_password_after_setinfo_is_answered(cell):
    """Redis 8.8 does not answer a refused AUTH while an earlier reply is unsent, so nothing may precede it in one write."""
    client = named_client(cell, cell.own_gate())
    # Leaves a spare link behind.
    cell.connect(cell.own_gate()).must("BLPOP", cell.key(), 0.01)
    reply = client.call("AUTH", WRITER[0], "wrong")
    expect(is_error(reply, "WRONGPASS"), f"AUTH: {reply}")
