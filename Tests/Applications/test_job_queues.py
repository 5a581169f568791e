#!/usr/bin/env python3
"""Job queues behind Mastergate while the master changes: rq, celery, huey, dramatiq, BullMQ, Django Channels and sidekiq, each with a worker.

    make job-queues                            # a few minutes
    python3 Tests/Applications/test_job_queues.py --only rq,celery
    … job-queues.py --broker HOST:PORT --report FILE COMMAND …

The last form is for whoever starts COMMAND, a Mastergate, and brings faults about by himself: it becomes that command, and the queues work
beside it, with HOST:PORT as their broker, for as long as it lives. FILE gets the report.

A master, two replicas, three sentinels and Mastergate run here; the broker of every queue is Mastergate's RESP port. Each job notes its
name in a list. The master is moved (`mastergate failover`) and then killed with SIGKILL, each once while the workers wait for jobs and
once while they are at work. The packages come from PyPI into a virtual environment below .build; sidekiq is Debian's ruby-sidekiq, and left
out where it is not installed. It fails when

- a worker's process has ended;
- an application could not enqueue a job, before, during or after;
- a job that was enqueued is not done in the end. Twice is allowed: no queue promises more than "at least once".

What is enqueued within a second before the kill could be lost with the master, which replicates after it has answered: nothing is then.
It ends with 1 on such a fault, with 2 when it could not run.
"""
import argparse, atexit, collections, os, shutil, signal, socket, subprocess, sys, tempfile, threading, time, urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.realpath(__file__)), '..', 'Library'))
import environments
from backends import SentinelGroup
from blocking_redis import Redis
from programs import ROOT, free_ports, start
from waiting import wait, wait_for

VENV = str(environments.FOLDER / 'job-queues')
PACKAGES = ['rq', 'celery[redis]', 'huey', 'dramatiq[redis]', 'bullmq', 'channels-redis', 'django', 'django-redis', 'django-cacheops']
PATIENCE = 30.0
# Seconds from a job's being enqueued to its being done, when queues work beside a Mastergate that somebody else ends.
WITHIN = 4.0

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


class Queue:
    """A worker, and an application that enqueues jobs for it, both with `database` behind the port as their broker."""

    def __init__(self, name, folder, port, database, host='127.0.0.1'):
        self.name, self.host, self.port, self.database = name, host, port, database
        self.enqueued, self.refused, self.longest, self.count = [], [], 0.0, 0
        file, text, worker = QUEUES[name]
        place = os.path.join(folder, name)
        os.mkdir(place)
        for path, content in (('notes.py', NOTES), (file, text)):
            with open(os.path.join(place, path), 'w') as output:
                output.write(content)
        broker = 'redis://%s:%d/%d' % (host, port, database)
        environment = dict(os.environ, BROKER=broker, PYTHONPATH=place)
        self.log = os.path.join(place, 'log')
        # A group of its own, as workers have children that must end with them.
        options = dict(cwd=place, env=environment, stderr=open(self.log, 'ab'), start_new_session=True)
        self.worker = subprocess.Popen(worker(broker), stdin=subprocess.DEVNULL, stdout=options['stderr'], **options)
        interpreter = 'ruby' if file.endswith('.rb') else VENV + '/bin/python'
        self.application = subprocess.Popen([interpreter, file], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1, **options)
        atexit.register(self.end)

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
        client = Redis(self.port, host=self.host)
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


def is_alive(process):
    try:
        os.kill(process, 0)
        return True
    except ProcessLookupError:
        return False


def work_beside(process, host, port, names, folder):
    """Jobs without a pause until `process` has ended. Returns the number of faults."""
    while is_alive(process):
        try:
            socket.create_connection((host, port), 1).close()
            break
        except OSError:
            time.sleep(.05)
    queues = [Queue(name, folder, port, database, host) for database, name in enumerate(names, 1)]
    last, times = {}, {queue: {} for queue in queues}

    def go_on(queue):
        while is_alive(process) and not queue.refused:
            count = len(queue.enqueued)
            queue.enqueue(.01)
            if len(queue.enqueued) > count:
                times[queue][queue.enqueued[-1]] = time.monotonic()
            try:
                last[queue] = (time.monotonic(), queue.done(), queue.worker.poll() is None)
            except (OSError, TypeError, AttributeError):
                pass
            time.sleep(.2)

    for thread in at_once(queues, go_on):
        thread.join()
    return sum(not report_beside(queue, *last.get(queue, (0, {}, False)), times[queue]) for queue in queues)


def report_beside(queue, end, done, was_alive, times):
    """What had been done when Mastergate could be asked last: all but the jobs of the seconds before."""
    missing = [name for name, at in times.items() if at < end - WITHIN and name not in done]
    # What was answered just before a master died is lost with it, as replicas follow behind the answer.
    moments = sorted(times.values())
    gap = max(zip(moments, moments[1:]), key=lambda pair: pair[1] - pair[0], default=(0, 0))
    unexplained = [name for name in missing if not gap[0] - 1 <= times[name] <= gap[0]]
    # The last word may be of the end itself.
    refused = queue.refused[:-1] if queue.refused and end > max(moments, default=0) - 1 else queue.refused
    is_well = was_alive and bool(done) and not unexplained and not refused
    print('%s %-8s %d jobs, %d done, missing %s, longest wait to enqueue %.1f s, worker %s %s' % (
        'ok    ' if is_well else 'FAILED', queue.name, len(times), len(done), missing, queue.longest, 'lives' if was_alive else 'has ended', queue.refused), flush=True)
    if not is_well:
        with open(queue.log, errors='replace') as log:
            print(''.join('       | ' + line for line in log.readlines()[-40:]), end='', flush=True)
    return is_well


def become(options, names, folder):
    """Becomes the command. The queues work in a process that is nobody's child, so that it is not taken for a part of Mastergate; only
    there this returns, with the number of faults."""
    process = os.getpid()
    if os.fork():
        os.wait()
        os.execvp(options.command[0], options.command)
    if os.fork():
        os._exit(0)
    os.setsid()
    with open(options.report, 'a') as report:
        os.dup2(report.fileno(), 1)
        os.dup2(report.fileno(), 2)
    host, port = options.broker.rsplit(':', 1)
    return work_beside(process, host, int(port), names, folder)


def install():
    environments.environment('job-queues', *PACKAGES)


def move_and_kill(options, names, folder):
    """All scenarios, with a cluster and a Mastergate of our own. Returns the number of faults."""
    cluster = SentinelGroup(folder)
    port, admin = free_ports(2)
    with open(os.path.join(folder, 'mastergate.log'), 'wb') as log:
        start([options.program, 'run', '--sentinel', ','.join('127.0.0.1:%d' % sentinel for sentinel in cluster.sentinels), '--listen', '127.0.0.1:%d' % port,
               '--http', 'off', '--admin', '127.0.0.1:%d' % admin, '--log-level', 'debug'], log)
    wait_for(port, folder)
    queues = [Queue(name, folder, port, database) for database, name in enumerate(names, 1)]
    enqueue(queues, 1, 0)
    wait_until_done(queues)
    for queue in queues:
        if queue.refused or not queue.is_done():
            raise RuntimeError('%s does not work: %s\n%s' % (queue.name, queue.refused, open(queue.log).read()[-3000:]))
    move = lambda: subprocess.run([options.program, 'failover', '--admin', '127.0.0.1:%d' % admin], capture_output=True, text=True, check=True).stdout.strip()
    return sum(scenario(queues, cluster, admin, move, is_planned, is_busy) for is_planned in (True, False) for is_busy in (False, True))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--program', default=os.path.join(ROOT, '.build', 'release', 'mastergate'))
    parser.add_argument('--only', default=','.join(QUEUES), metavar='QUEUE,...')
    parser.add_argument('--keep', action='store_true', help='leave the folder with all logs')
    parser.add_argument('--broker', metavar='HOST:PORT')
    parser.add_argument('--report', metavar='FILE', default='/dev/stderr')
    parser.add_argument('command', nargs=argparse.REMAINDER, help='the Mastergate at HOST:PORT; this program becomes it')
    options = parser.parse_args()
    names = options.only.split(',')
    if 'sidekiq' in names and not shutil.which('sidekiq'):
        print('sidekiq is left out: apt-get install ruby-sidekiq', flush=True)
        names.remove('sidekiq')
    folder = tempfile.mkdtemp(prefix='mastergate-queues-')
    if options.keep:
        print('logs: ' + folder)
    else:
        atexit.register(shutil.rmtree, folder, True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))
    try:
        install()
        faults = become(options, names, folder) if options.command else move_and_kill(options, names, folder)
    except (SystemExit, Exception) as error:
        print('could not run: %s %s' % (error, getattr(error, 'stderr', None) or ''))
        sys.exit(2)
    print('%d faults' % faults if faults else 'every worker lives, every job is done')
    sys.exit(1 if faults else 0)


if __name__ == '__main__':
    main()
