"""Clients that append unique tokens to lists while the configuration changes."""

import threading
from dataclasses import dataclass

from clients import Error, NoReply

ROUNDS_MAX = 100_000


@dataclass
class Progress:
    """Places in a series of configurations. A write may run in any from `earliest` when it is sent to `latest` when it is answered."""

    earliest: int = 0
    latest: int = 0


def one_by_one(client, commands):
    return [client.call(*command) for command in commands]


def pipelined(client, commands):
    return client.pipeline(*commands)


def transaction(client, commands):
    return client.transaction(*commands)


def transaction_in_steps(client, commands):
    return one_by_one(client, [["MULTI"], *commands, ["EXEC"]])[-1]


class Writer(threading.Thread):
    def __init__(self, client, key, send, size, progress):
        super().__init__(daemon=True)
        self.client = client
        self.key = key
        self.send = send
        self.size = size
        self.progress = progress
        self.stopping = threading.Event()
        # For each acknowledged token, the places of the configurations in which it may have run.
        self.acknowledged = {}
        self.served_in = -1
        self.failure = None

    def run(self):
        for number in range(ROUNDS_MAX):
            tokens = [str(number * self.size + index) for index in range(self.size)]
            earliest = self.progress.earliest
            try:
                replies = self.send(self.client, [["RPUSH", self.key, token] for token in tokens])
            except Exception as error:
                replies = error
            if not isinstance(replies, list) or any(isinstance(reply, Error | NoReply) for reply in replies):
                self.failure = repr(replies)
                return
            self.acknowledged |= dict.fromkeys(tokens, range(earliest, self.progress.latest + 1))
            self.served_in = earliest
            if self.stopping.wait(0.005):
                return
