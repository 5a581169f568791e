"""Job workers through outages, with `failover.connections: direct`. No worker may exit or stop working whose twin without Mastergate lives."""

import time
from pathlib import Path

import pytest
import test_job_queues as jobs
from backends import SentinelGroup, start_server
from blocking_redis import Redis
from test_job_queues import installed  # noqa: F401
from waiting import wait, wait_for

HOLD_SECONDS = 4
# Workers that exit do so at their first error.
SETTLING_SECONDS = 6
# The job outlasts the second before an outage, and ends before another master is there.
RQ_JOB_SECONDS = 2


def restart(server, ending, seconds):
    ending()
    server.process.child.wait()
    time.sleep(seconds)
    server.start()
    wait_for(server.port)


def has_taken_all_jobs(rq_queue):
    client = Redis(rq_queue.port)
    client.command("SELECT", rq_queue.database)
    return client.command("LLEN", "rq:queue:default") == 0


def keep_busy(queues):
    """RQ exits if a crash meets its commands between two jobs, without Mastergate too. So its twins must both be within a job."""
    rq_queues = [queue for queue in queues if queue.name == "rq"]
    jobs.enqueue([queue for queue in queues if queue not in rq_queues], 100, 0.1)
    jobs.enqueue(rq_queues, 1, RQ_JOB_SECONDS)
    wait("RQ's workers to take their jobs", lambda: all(map(has_taken_all_jobs, rq_queues)))


@pytest.fixture
def expect_to_survive(start_mastergate, installed, tmp_path):  # noqa: F811
    """Runs each queue twice: behind Mastergate, and at the server itself."""

    def expect(outage, flags, direct_port, is_busy=False):
        port = start_mastergate("--failover-connections=direct", *flags).listen
        for side in ("proxied", "direct"):
            (tmp_path / side).mkdir()
        proxied = [jobs.Queue(name, tmp_path / "proxied", port, 1 + place) for place, name in enumerate(installed)]
        direct = [jobs.Queue(name, tmp_path / "direct", direct_port, 8 + place) for place, name in enumerate(installed)]
        jobs.expect_to_work(proxied + direct)
        if is_busy:
            keep_busy(proxied + direct)
        time.sleep(1)
        outage()
        time.sleep(SETTLING_SECONDS)
        for queue in proxied:
            queue.enqueued = []
        living = [queue for queue in proxied if queue.worker.poll() is None]
        # An application's first attempt may meet a connection that has ended.
        jobs.enqueue(living, 3, 0)
        jobs.wait_until_done(living)
        for queue, twin in zip(proxied, direct, strict=True):
            works = queue.worker.poll() is None and queue.enqueued and queue.is_done()
            assert works or twin.worker.poll() is not None, f"{queue.name}:\n{Path(queue.log).read_text(errors='replace')[-2000:]}"

    return expect


def test_restart_of_a_single_server(expect_to_survive, tmp_path):
    server = start_server(tmp_path, "appendonly yes")
    expect_to_survive(lambda: restart(server, server.process.child.terminate, 1), [f"--upstream=127.0.0.1:{server.port}"], server.port)


def test_outage_that_is_longer_than_the_hold(expect_to_survive, tmp_path):
    server = start_server(tmp_path, "appendonly yes")
    flags = [f"--upstream=127.0.0.1:{server.port}", f"--failover-hold={HOLD_SECONDS}s"]
    expect_to_survive(lambda: restart(server, server.process.child.kill, 2.5 * HOLD_SECONDS), flags, server.port)


def test_master_that_hangs_and_dies(expect_to_survive, tmp_path):
    cluster = SentinelGroup(tmp_path)
    former = cluster.master()

    def hang_and_die():
        cluster.servers[former].process.freeze()
        time.sleep(0.5)
        cluster.servers[former].kill()
        wait("another master", lambda: cluster.master() != former)

    expect_to_survive(hang_and_die, [cluster.flag], former, is_busy=True)
