"""Applications that know only one Redis run on a Redis Cluster, through a resharding and a killed master.
Then Celery moves from sentinels to a cluster under load, by `mastergate migrate --cutover`.

Each has the configuration that the guide RedisCluster.md gives for it. It fails if a worker ends, a call of an application fails, or a job
is not done.
"""

import subprocess
import time

import gate
import processes
import pytest
import slots
import test_job_queues as jobs
import topologies
from test_job_queues import installed  # noqa: F401

pytestmark = pytest.mark.usefixtures("installed")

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
APPLICATIONS = jobs.QUEUES | {"celery": ("application.py", CELERY, jobs.QUEUES["celery"][2])}
APPLICATIONS |= {name: ("application.py", text, lambda _: ["sleep", "600"]) for name, text in CALLERS.items()}


def start(name, layout, workspace, program):
    """Starts an application with a Mastergate of its own. Its list of finished jobs is in a slot of its own, too."""
    settings: dict[str, object] = {"pools": {"main": layout.settings()}, "failover.hold": "20s"}
    if name in TAGS:
        settings["routes"] = [{"pool": "main", "hash_tag": TAGS[name], "standalone": True}]
    else:
        settings["routes"] = [{"prefix": "done", "pool": "main", "hash_tag": name}, {"pool": "main"}]
        settings |= {"redis.cross_slot_transactions": "split", "scan.restart": True}
    proxy = gate.Gate(workspace, program, settings)
    proxy.await_ready()
    return jobs.Queue(name, workspace.folder, proxy.resp_port, 0, APPLICATIONS)


def reshard(layout):
    """Moves the slots of the job queues and 200 others to the second master."""
    source, masters = layout.home.master, [shard.master for shard in layout.shards]
    for slot in [*range(100), *(slots.slot_of(source, tag) for tag in TAGS.values()), *range(100, 200)]:
        move = slots.Move(slot, source, layout.other.master)
        # Its keys are at both masters for a while.
        for key in source.direct.must("CLUSTER", "GETKEYSINSLOT", slot, 1000):
            source.direct.call("MIGRATE", processes.HOST, move.target.port, key, 0, 60_000)
            time.sleep(0.005)
        move.finish(masters)


def kill(layout):
    layout.other.settle()
    layout.other.master.kill()


def replace(layout):
    time.sleep(2)
    layout.other.replace_master()
    layout.other.await_master()


def judge(queues, what, event):
    """Lets the applications work during `event`. Returns the number of faults."""
    is_over = False

    def go_on(queue):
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


@pytest.fixture
def layout(workspace):
    """An empty cluster."""
    layout = topologies.Cluster(workspace, 1)
    for shard in layout.shards:
        shard.settle()
        shard.master.direct.must("FLUSHALL")
    return layout


def test_applications_survive_a_resharding_and_a_crash(layout, workspace, program, installed):  # noqa: F811
    queues = [start(name, layout, workspace, program) for name in TAGS | CALLERS if name in installed or name in CALLERS]
    jobs.expect_to_work(queues)
    assert judge(queues, "gives slots away", lambda: reshard(layout)) == 0
    # No write is on its way then: nobody could tell whether it has run.
    time.sleep(1)
    kill(layout)
    assert judge(queues, "killed", lambda: replace(layout)) == 0


def test_celery_moves_to_a_cluster_under_load(layout, workspace, program):
    """Celery's application waits for each result, so its longest wait covers the broker, the worker and database 1."""
    old = topologies.Layout(workspace, 1).home
    old.settle()
    move = {"moves_to": {"pool": "new", "hash_tag": TAGS["celery"], "standalone": True}}
    proxy = gate.Gate(workspace, program, {"pools": {"old": old.pool() | move, "new": layout.settings()}, "routes": [{"pool": "old"}]})
    proxy.await_ready()
    queue = jobs.Queue("celery", workspace.folder, proxy.resp_port, 0, APPLICATIONS)
    jobs.enqueue([queue], 20, 0)

    def cut_over():
        time.sleep(2)
        subprocess.run([program, "migrate", "--cutover", "--config", proxy.file], check=True, timeout=120)
        time.sleep(2)

    assert judge([queue], "moves to a cluster", cut_over) == 0
    assert len(set(layout.home.master.direct.must("LRANGE", f"{{{TAGS['celery']}}}done", 0, -1))) == queue.count
