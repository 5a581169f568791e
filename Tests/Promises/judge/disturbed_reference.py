"""Records a disturbed sequence on the plain Redis. At a disturbance, its client loses there exactly what allowed.py lists."""

from processes import PATIENCE

from judge.allowed import Lost
from judge.crossings import CLOSE, is_disturbance
from judge.frames import Connection
from judge.reference import Recorder

# Each WATCH also watches this key, so that it can be broken without a change to the data.
TRIPWIRE = "tripwire"
UNUSED_DATABASE = 15


def given_up(sequence):
    """The places of the steps between a "close" and the disturbance before it."""
    if CLOSE not in sequence:
        return range(0)
    end = sequence.index(CLOSE)
    return range(max(place for place in range(end) if is_disturbance(sequence[place])) + 1, end)


class DisturbedRecorder(Recorder):
    def __init__(self, server, names, login, losses):
        super().__init__(server, names, login, PATIENCE)
        self.losses = losses
        self.client_id = self.client.must("CLIENT", "ID")
        self.knows_id = False

    def record(self, sequence):
        """The steps that the client gives up do not run, and have no records."""
        return super().record([step for place, step in enumerate(sequence) if place not in given_up(sequence)])

    def run(self, sender, step):
        # After a reload to other servers, the ID that the client knows is no longer that of its link.
        if step in ("CLIENT ID", "RESET", "!move"):
            self.knows_id = step == "CLIENT ID"
        if is_disturbance(step):
            self.lose({loss.lost for loss in self.losses if step in loss.disturbances})
        elif step == CLOSE:
            self.client.close()
            self.client = Connection(self.server.port, PATIENCE, self.login)
            self.client_id = self.client.must("CLIENT", "ID")
            self.queued = None
            return
        else:
            sender.send(*self.names.words(step), *([TRIPWIRE] if step.startswith("WATCH ") else []))
            # A large value takes Redis several turns of its loop.
            while not sender.replies:
                sender.read()
        self.collect(sender, step)
        if step.endswith("0>"):
            self.collect(sender, step)

    def lose(self, lost):
        direct = self.server.direct
        if (Lost.IDENTIFIED_CLIENT in lost and self.knows_id) or (Lost.SUBSCRIBER in lost and self.is_subscribed()):
            direct.must("CLIENT", "KILL", "ID", self.client_id)
            return
        if Lost.WATCH in lost:
            direct.pipeline(["SELECT", self.client_field("db")], ["SET", TRIPWIRE, 1], ["DEL", TRIPWIRE], ["SELECT", 0])
        # With a broken WATCH, which has the flag d, EXEC gets null instead.
        if Lost.TRANSACTION in lost and self.queued is not None and "d" not in self.client_field("flags"):
            self.client.send("NOSUCH")
            self.client.take_replies(1)
        if Lost.TRACKED_KEYS in lost:
            # Any flush invalidates the keys of all databases.
            direct.pipeline(["SELECT", UNUSED_DATABASE], ["FLUSHDB", "ASYNC"], ["SELECT", 0])

    def is_subscribed(self):
        return "P" in self.client_field("flags")

    def client_field(self, name):
        line = self.server.direct.must("CLIENT", "LIST", "ID", self.client_id)
        return dict(field.split("=", 1) for field in line.split())[name]
