"""Job queues behind Mastergate while the master changes: rq, celery, huey, dramatiq, BullMQ, Django Channels and sidekiq, each with a worker.

A master, two replicas, three sentinels and Mastergate run here; the broker of every queue is Mastergate's RESP port. Each job notes its
name in a list. The master is moved (`mastergate failover`) and then killed with SIGKILL, each once while the workers wait for jobs and
once while they are at work. The packages come from PyPI into a virtual environment below .build; sidekiq is Debian's ruby-sidekiq, and left
out where it is not installed. It fails when

- a worker's process has ended;
- an application could not enqueue a job, before, during or after;
- a job that was enqueued is not done in the end. Twice is allowed: no queue promises more than "at least once".

What is enqueued within a second before the kill could be lost with the master, which replicates after it has answered: nothing is then.
The kill meets the busy workers within a job. Between two jobs they have commands in flight, and rq and celery exit at the error UNKNOWN.
test_queue_outages.py has a crash with commands in flight, under the setting that the manual advises for queues.
"""
import collections, os, shutil, signal, subprocess, threading, time, urllib.request

import environments, pytest
from backends import SentinelGroup
from blocking_redis import Redis
from waiting import wait

VENV = str(environments.FOLDER / 'job-queues')
PACKAGES = ['rq', 'celery[redis]', 'huey', 'dramatiq[redis]', 'bullmq', 'channels-redis', 'django', 'django-redis', 'django-cacheops']
PATIENCE = 30.0
# No worker runs more jobs at once.
CONCURRENCY = 2
# Such a job outlasts the pause before the kill, and ends before another master is there.
LONG_JOB_SECONDS = 2.5

# What the Python applications share: the job itself, and a loop that enqueues what it reads and tells how that went.
NOTES = r'''
import os, sys, time, redis
BROKER = os.environ['BROKER']
client = redis.Redis.from_url(BROKER)

def note(name, seconds):
    time.sleep(seconds)
    for _ in range(100):
        try:
            client.rpush('done', name)
            return
        except redis.RedisError as error:
            print('job %s: %s: %s, once more' % (name, type(error).__name__, error), file=sys.stderr, flush=True)
            time.sleep(.1)

def serve(enqueue):
    for line in sys.stdin:
        name, seconds = line.split()
        try:
            enqueue(name, float(seconds))
            print('ok', flush=True)
        except Exception as error:
            print('%s: %s' % (type(error).__name__, str(error).replace('\n', ' ')), flush=True)
'''

RQ = r'''
from notes import client, note, serve
import rq
if __name__ == '__main__':
    queue = rq.Queue(connection=client)
    serve(lambda name, seconds: queue.enqueue('notes.note', name, seconds))
'''

CELERY = r'''
from notes import BROKER, note, serve
import celery
app = celery.Celery('application', broker=BROKER)
job = app.task(note, name='note')
if __name__ == '__main__':
    serve(job.delay)
'''

HUEY = r'''
from notes import BROKER, note, serve
import huey
queue = huey.RedisHuey('application', url=BROKER)
job = queue.task(name='note')(note)
if __name__ == '__main__':
    serve(job)
'''

DRAMATIQ = r'''
from notes import BROKER, note, serve
import dramatiq
from dramatiq.brokers.redis import RedisBroker
dramatiq.set_broker(RedisBroker(url=BROKER))
job = dramatiq.actor(note, actor_name='note')
if __name__ == '__main__':
    serve(job.send)
'''

BULLMQ = r'''
from notes import BROKER, note, serve
import asyncio, bullmq, sys

async def work():
    bullmq.Worker('application', lambda job, token: asyncio.to_thread(note, job.name, job.data['seconds']), {'connection': BROKER, 'concurrency': 2})
    await asyncio.Future()

async def connect():
    return bullmq.Queue('application', {'connection': BROKER})

run = asyncio.new_event_loop().run_until_complete
if 'worker' in sys.argv:
    run(work())
else:
    queue = run(connect())
    serve(lambda name, seconds: run(queue.add(name, {'seconds': seconds})))
'''

CHANNELS = r'''
from notes import BROKER, note, serve
from channels_redis.core import RedisChannelLayer
import asyncio, redis, sys
# By default, redis-py 8 gives up on a reply after as many seconds as the layer blocks.
# The layer does not reconnect by itself when a crash ends its blocked connection.
layer = RedisChannelLayer(hosts=[{'address': BROKER, 'socket_timeout': 30, 'retry_on_error': [redis.ConnectionError]}], capacity=1000)

run = asyncio.new_event_loop().run_until_complete
if 'worker' in sys.argv:
    while True:
        note(*run(layer.receive('jobs'))['job'])
else:
    run(layer.group_add('workers', 'jobs'))
    serve(lambda *job: run(layer.group_send('workers', {'type': 'job', 'job': job})))
'''

SIDEKIQ = r'''
require 'sidekiq'
Sidekiq.configure_server { |settings| settings.redis = {url: ENV['BROKER']} }
Sidekiq.configure_client { |settings| settings.redis = {url: ENV['BROKER']} }
class Note
  include Sidekiq::Worker
  def perform(name, seconds)
    sleep seconds
    100.times do
      begin
        return Sidekiq.redis { |client| client.rpush('done', name) }
      rescue Redis::BaseError => error
        warn "job #{name}: #{error.inspect}, once more"
        sleep 0.1
      end
    end
  end
end
if $0 == __FILE__
  $stdout.sync = true
  $stdin.each_line do |line|
    name, seconds = line.split
    begin
      Note.perform_async(name, seconds.to_f)
      puts 'ok'
    rescue StandardError => error
      puts error.inspect
    end
  end
end
'''

# Of each queue: the file of its application, what is in it, and the worker's command.
QUEUES = {
    'rq': ('application.py', RQ, lambda broker: [VENV + '/bin/rq', 'worker', '--url', broker]),
    'celery': ('application.py', CELERY, lambda broker: [VENV + '/bin/celery', '-A', 'application', 'worker', '-c', '2', '-l', 'info']),
    'huey': ('application.py', HUEY, lambda broker: [VENV + '/bin/huey_consumer', 'application.queue', '-w', '2']),
    'dramatiq': ('application.py', DRAMATIQ, lambda broker: [VENV + '/bin/dramatiq', 'application', '-p', '1', '-t', '2']),
    'bullmq': ('application.py', BULLMQ, lambda broker: [VENV + '/bin/python', 'application.py', 'worker']),
    'channels': ('application.py', CHANNELS, lambda broker: [VENV + '/bin/python', 'application.py', 'worker']),
    'sidekiq': ('application.rb', SIDEKIQ, lambda broker: ['sidekiq', '-r', './application.rb', '-c', '2']),
}
RUNNING = []


class Queue:
    """A worker, and an application that enqueues jobs for it, both with `database` behind the port as their broker."""

    def __init__(self, name, folder, port, database, applications=QUEUES):
        self.name, self.port, self.database = name, port, database
        self.enqueued, self.refused, self.longest, self.count = [], [], 0.0, 0
        file, text, worker = applications[name]
        place = os.path.join(folder, name)
        os.mkdir(place)
        for path, content in (('notes.py', NOTES), (file, text)):
            with open(os.path.join(place, path), 'w') as output:
                output.write(content)
        broker = 'redis://127.0.0.1:%d/%d' % (port, database)
        environment = dict(os.environ, BROKER=broker, PYTHONPATH=place)
        self.log = os.path.join(place, 'log')
        # A group of its own, as workers have children that must end with them.
        options = dict(cwd=place, env=environment, stderr=open(self.log, 'ab'), start_new_session=True)
        self.worker = subprocess.Popen(worker(broker), stdin=subprocess.DEVNULL, stdout=options['stderr'], **options)
        interpreter = 'ruby' if file.endswith('.rb') else VENV + '/bin/python'
        self.application = subprocess.Popen([interpreter, file], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1, **options)
        RUNNING.append(self)

    def end(self):
        for process in (self.application, self.worker):
            process.terminate()
            try:
                process.wait(5)
            except subprocess.TimeoutExpired:
                pass
            try:
                os.killpg(process.pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
            process.wait()

    def enqueue(self, seconds):
        """Has the application enqueue a job of so many seconds."""
        self.count += 1
        name, began = 'job-%d' % self.count, time.monotonic()
        try:
            self.application.stdin.write('%s %s\n' % (name, seconds))
            answer = self.application.stdout.readline().strip() or 'the application has ended'
        except OSError as error:
            answer = repr(error)
        self.longest = max(self.longest, time.monotonic() - began)
        if answer == 'ok':
            self.enqueued.append(name)
        else:
            self.refused.append(answer)

    def done(self):
        client = Redis(self.port)
        client.command('SELECT', self.database)
        return collections.Counter(client.command('LRANGE', 'done', 0, -1))

    def is_done(self):
        return set(self.enqueued) <= set(self.done())


def at_once(queues, work):
    threads = [threading.Thread(target=work, args=(queue,), daemon=True) for queue in queues]
    for thread in threads:
        thread.start()
    return threads


def enqueue(queues, count, seconds):
    for thread in at_once(queues, lambda queue: [queue.enqueue(seconds) for _ in range(count)]):
        thread.join(PATIENCE)


def wait_until_done(queues):
    deadline = time.monotonic() + PATIENCE
    while time.monotonic() < deadline and not all(queue.is_done() for queue in queues):
        time.sleep(.2)


def count_links(admin):
    """The established connections of Mastergate's workers to Redis."""
    with urllib.request.urlopen('http://127.0.0.1:%d/metrics' % admin, timeout=10) as response:
        lines = response.read().decode().splitlines()
    return sum(int(line.split()[-1]) for line in lines if line.startswith('mastergate_upstream_connections{') and 'settling' not in line)


def scenario(queues, cluster, admin, move, is_planned, is_busy):
    """A failover, with jobs before, during and after; the number of faults."""
    for queue in queues:
        queue.enqueued, queue.refused, queue.longest = [], [], 0.0
    wait('the cluster to be in step', cluster.is_in_sync)
    if is_busy and not is_planned:
        enqueue(queues, CONCURRENCY, LONG_JOB_SECONDS)
    enqueue(queues, 20 if is_busy else 5, .3 if is_busy else 0)
    if not is_busy:
        wait_until_done(queues)
    time.sleep(1.2)
    waiting = [len(set(queue.enqueued) - set(queue.done())) for queue in queues]
    is_over = threading.Event()

    def go_on(queue):
        # The workers are to wait still when the move begins.
        time.sleep(0 if is_busy else .3)
        while not is_over.is_set():
            queue.enqueue(.05)
            time.sleep(.1)

    old = cluster.master()
    if is_planned:
        threads = at_once(queues, go_on)
        print(move(), flush=True)
    else:
        cluster.servers[old].kill()
        # A write that leaves before Mastergate has read the end of its link is in flight at the crash, and gets UNKNOWN.
        wait('Mastergate to lose its links', lambda: count_links(admin) == 0)
        threads = at_once(queues, go_on)
        wait('another master', lambda: cluster.master() != old)
        print('killed %d, new master %d' % (old, cluster.master()), flush=True)
    time.sleep(1)
    is_over.set()
    for thread in threads:
        thread.join(PATIENCE)
    if not is_planned:
        cluster.start_replica(old, cluster.master())
    enqueue(queues, 5, 0)
    wait_until_done(queues)
    what = '%s while %s' % ('moved' if is_planned else 'killed', 'at work' if is_busy else 'waiting')
    return sum(not report(queue, what, count) for queue, count in zip(queues, waiting))


def report(queue, what, waiting):
    done, alive = queue.done(), queue.worker.poll() is None
    missing = [name for name in queue.enqueued if name not in done]
    twice = sum(done[name] > 1 for name in queue.enqueued)
    is_well = alive and not missing and not queue.refused
    print('%s %-8s master %s: %d jobs, %d of them open just before, %d done, %d more than once; longest wait to enqueue %.2f s'
          % ('ok    ' if is_well else 'FAILED', queue.name, what, len(queue.enqueued), waiting, len(queue.enqueued) - len(missing), twice, queue.longest), flush=True)
    if not alive:
        print('       the worker has ended with %s' % queue.worker.returncode)
    if missing:
        print('       not done: %s' % ', '.join(missing))
    for answer in queue.refused[:3]:
        print('       not enqueued: %s' % answer)
    if not is_well:
        with open(queue.log, errors='replace') as log:
            print(''.join('       | ' + line for line in log.readlines()[-40:]), end='')
    return is_well


@pytest.fixture
def installed():
    """The names of the queues that are installed. Their programs end with the test."""
    environments.environment('job-queues', *PACKAGES)
    yield [name for name in QUEUES if name != 'sidekiq' or shutil.which(name)]
    for thread in at_once(RUNNING, Queue.end):
        thread.join()
    RUNNING.clear()


def expect_to_work(queues):
    enqueue(queues, 1, 0)
    wait_until_done(queues)
    for queue in queues:
        assert not queue.refused and queue.is_done(), '%s does not work:\n%s' % (queue.name, open(queue.log).read()[-3000:])


def test_every_worker_lives_and_every_job_is_done(program, start_mastergate, installed, tmp_path):
    cluster = SentinelGroup(tmp_path)
    ports = start_mastergate(cluster.flag)
    queues = [Queue(name, tmp_path, ports.listen, database) for database, name in enumerate(installed, 1)]
    expect_to_work(queues)
    move = lambda: subprocess.run([program, 'failover', '--admin', '127.0.0.1:%d' % ports.admin], capture_output=True, text=True, check=True).stdout.strip()
    assert sum(scenario(queues, cluster, ports.admin, move, is_planned, is_busy) for is_planned in (True, False) for is_busy in (False, True)) == 0
