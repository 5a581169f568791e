#!/usr/bin/env python3
"""Applications that know only one Redis run on a Redis Cluster, through a resharding and a killed master.
Then Celery moves from sentinels to a cluster under load, by `mastergate migrate --cutover`.

Each has the configuration that the guide RedisCluster.md gives for it. It fails if a worker ends, a call of an application fails, or a job
is not done. Exit status: 0 if all is well, 1 on such a fault.
"""

import argparse
import contextlib
import importlib
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "Tests/Library"))
jobs = importlib.import_module("test_job_queues")
gate, processes, slots, topologies = map(importlib.import_module, ["gate", "processes", "slots", "topologies"])

CELERY = """
from notes import BROKER, note, serve
import celery
app = celery.Celery('application', broker=BROKER, backend=BROKER.removesuffix('/0') + '/1')

@app.task(name='note')
def job(name, seconds):
    note(name, seconds)
    return name

def enqueue(name, seconds):
    assert job.delay(name, seconds).get(timeout=25) == name

if __name__ == '__main__':
    serve(enqueue)
"""

DJANGO = """
from django.conf import settings
from notes import BROKER, note, serve
settings.configure(CACHES={'default': {'BACKEND': '%s', 'LOCATION': BROKER, 'KEY_PREFIX': __file__}})
from django.core.cache import cache

def work(name, seconds):
    values = {f'{name}:{number}': number for number in range(20)}
    cache.set_many(values, 600)
    assert cache.get_many(values) == values
    if hasattr(cache, 'delete_pattern'):
        cache.delete_pattern(f'{name}:*', itersize=1000)
        assert cache.get_many(values) == {}
    note(name, seconds)

serve(work)
"""

CACHEOPS = """
import django
from django.conf import settings
from notes import BROKER, note, serve
settings.configure(
    INSTALLED_APPS=['django.contrib.contenttypes', 'django.contrib.auth', 'cacheops'],
    DATABASES={'default': {'ENGINE': 'django.db.backends.sqlite3', 'NAME': ':memory:'}},
    CACHES={'default': {'BACKEND': 'django.core.cache.backends.redis.RedisCache', 'LOCATION': BROKER.removesuffix('/0') + '/2'}},
    CACHEOPS_REDIS=BROKER.removesuffix('/0') + '/1',
    CACHEOPS={'auth.group': {'ops': 'all', 'timeout': 600}})
django.setup()
from django.contrib.auth.models import Group
from django.core.cache import cache
from django.core.management import call_command
call_command('migrate', verbosity=0)

def work(name, seconds):
    row = Group.objects.create(name=name)
    Group.objects.get(pk=row.pk)
    cache.set(name, 1)
    cache.clear()
    assert cache.get(name) is None, 'the cache is not cleared'
    Group.objects.filter(pk=row.pk).update(name='unnoticed')
    assert Group.objects.get(pk=row.pk).name == name, 'the row is not cached'
    row.name = name + ' saved'
    row.save()
    assert Group.objects.get(pk=row.pk).name == row.name, 'the row is stale'
    note(name, seconds)

serve(work)
"""

PIPELINE = """
from notes import client, note, serve

def work(name, seconds):
    pipeline = client.pipeline()
    for number in range(10):
        pipeline.incr(f'count:{name}:{number}')
    assert pipeline.execute() == [1] * 10
    note(name, seconds)

serve(work)
"""

# Each has a standalone route. These tags are in slots of the first master.
TAGS = {"rq": "b", "celery": "f", "sidekiq": "j", "bullmq": "n", "channels": "s", "cacheops": "w"}
# These have no worker. Those without a tag spread their keys.
CALLERS = {
    "django": DJANGO % "django.core.cache.backends.redis.RedisCache",
    "django-redis": DJANGO % "django_redis.cache.RedisCache",
    "redis-py": PIPELINE,
    "cacheops": CACHEOPS,
}
MIGRATION = "migration"
NAMES = [*(TAGS | CALLERS), MIGRATION]


def start(name: str, layout: Any, workspace: Any, program: Path) -> Any:
    """Starts an application with a Mastergate of its own. Its list of finished jobs is in a slot of its own, too."""
    settings: dict[str, object] = {"pools": {"main": layout.settings()}, "failover.hold": "20s"}
    if name in TAGS:
        settings["routes"] = [{"pool": "main", "hash_tag": TAGS[name], "standalone": True}]
    else:
        settings["routes"] = [{"prefix": "done", "pool": "main", "hash_tag": name}, {"pool": "main"}]
        settings |= {"redis.cross_slot_transactions": "split", "scan.restart": True}
    proxy = gate.Gate(workspace, program, settings)
    proxy.await_ready()
    return jobs.Queue(name, workspace.folder, proxy.resp_port, 0)


def reshard(layout: Any) -> None:
    """Moves the slots of the job queues and 200 others to the second master."""
    source, masters = layout.home.master, [shard.master for shard in layout.shards]
    for slot in [*range(100), *(slots.slot_of(source, tag) for tag in TAGS.values()), *range(100, 200)]:
        move = slots.Move(slot, source, layout.other.master)
        # Its keys are at both masters for a while.
        for key in source.direct.must("CLUSTER", "GETKEYSINSLOT", slot, 1000):
            source.direct.call("MIGRATE", processes.HOST, move.target.port, key, 0, 60_000)
            time.sleep(0.005)
        move.finish(masters)


def kill(layout: Any) -> None:
    layout.other.settle()
    layout.other.master.kill()


def replace(layout: Any) -> None:
    time.sleep(2)
    layout.other.replace_master()
    layout.other.await_master()


def judge(queues: list[Any], what: str, event: Callable[[], None]) -> int:
    """Lets the applications work during `event`. Returns the number of faults."""
    is_over = False

    def go_on(queue: Any) -> None:
        while not is_over:
            queue.enqueue(0.02)
            time.sleep(0.05)

    for queue in queues:
        queue.enqueued, queue.refused, queue.longest = [], [], 0.0
    threads = jobs.at_once(queues, go_on)
    event()
    time.sleep(1)
    is_over = True
    for thread in threads:
        thread.join(jobs.PATIENCE)
    jobs.enqueue(queues, 3, 0)
    jobs.wait_until_done(queues)
    return sum(not jobs.report(queue, what, 0) for queue in queues)


@contextlib.contextmanager
def cluster() -> Iterator[tuple[Any, Any]]:
    """An empty cluster, and the workspace that it runs in."""
    with tempfile.TemporaryDirectory() as folder, contextlib.closing(processes.Workspace(Path(folder), processes.Ports())) as workspace:
        layout = topologies.Cluster(workspace, 1)
        for shard in layout.shards:
            shard.settle()
            shard.master.direct.must("FLUSHALL")
        yield layout, workspace


def reshard_and_kill(names: list[str], program: Path) -> int:
    with cluster() as (layout, workspace):
        queues = [start(name, layout, workspace, program) for name in names]
        jobs.enqueue(queues, 1, 0)
        jobs.wait_until_done(queues)
        faults = judge(queues, "gives slots away", lambda: reshard(layout))
        # No write is on its way then: nobody could tell whether it has run.
        time.sleep(1)
        kill(layout)
        faults += judge(queues, "killed", lambda: replace(layout))
        for queue in queues:
            queue.end()
    return faults


def migrate(program: Path) -> int:
    """Celery's application waits for each result, so its longest wait covers the broker, the worker and database 1."""
    with cluster() as (layout, workspace):
        old = topologies.Layout(workspace, 1).home
        old.settle()
        move = {"moves_to": {"pool": "new", "hash_tag": TAGS["celery"], "standalone": True}}
        proxy = gate.Gate(workspace, program, {"pools": {"old": old.pool() | move, "new": layout.settings()}, "routes": [{"pool": "old"}]})
        proxy.await_ready()
        queue = jobs.Queue("celery", workspace.folder, proxy.resp_port, 0)
        jobs.enqueue([queue], 20, 0)

        def cut_over() -> None:
            time.sleep(2)
            subprocess.run([program, "migrate", "--cutover", "--config", proxy.file], check=True, timeout=120)
            time.sleep(2)

        faults = judge([queue], "moves to a cluster", cut_over)
        stored = set(layout.home.master.direct.must("LRANGE", f"{{{TAGS['celery']}}}done", 0, -1))
        if len(stored) != queue.count:
            print(f"FAILED the cluster has the notes of {len(stored)} of {queue.count} jobs")
            faults += 1
        queue.end()
    return faults


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, default=ROOT / ".build/release/mastergate")
    parser.add_argument("names", nargs="*", metavar="APPLICATION", help=f"any of {', '.join(NAMES)}; by default all")
    options = parser.parse_args()
    names = options.names or list(NAMES)
    if "sidekiq" in names and not shutil.which("sidekiq"):
        print("sidekiq is left out: apt-get install ruby-sidekiq")
        names.remove("sidekiq")
    jobs.install()
    jobs.QUEUES["celery"] = ("application.py", CELERY, jobs.QUEUES["celery"][2])
    jobs.QUEUES.update({name: ("application.py", text, lambda _: ["sleep", "600"]) for name, text in CALLERS.items()})
    program = options.program.resolve()
    applications = [name for name in names if name != MIGRATION]
    faults = reshard_and_kill(applications, program) if applications else 0
    if MIGRATION in names:
        faults += migrate(program)
    print(f"{faults} faults" if faults else "every worker lives, every job is done")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
