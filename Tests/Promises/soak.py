#!/usr/bin/env python3
"""Failovers for minutes on end: a real cluster, clients that never stop, and a new master every 20 s.

    make soak                                  # 10 minutes
    python3 Tests/Promises/soak.py --seconds 120  # less

Every second failover is planned (PUT /failover), the others kill the master with SIGKILL and bring it back as a replica.
Clients over RESP and HTTP write to lists, each value once, and count what they were told. It fails when

- a value is there twice, or is there though its client was told that it was not executed;
- a client's connection is closed, or a planned failover fails a command or leaves an outcome unknown;
- memory or open files of the proxy grow from the first third of the time to the last.
"""
import argparse, atexit, http.client, os, shutil, signal, sys, tempfile, threading, time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.realpath(__file__)), '..', 'Library'))
from backends import SentinelGroup
from blocking_redis import Redis
from programs import ROOT, end_all, free_ports, start
from waiting import wait

PERIOD = 20.0
GROWTH_MAX_MB = 4.0
GROWTH_MAX_FILES = 8


class Writer(threading.Thread):
    """Appends one value after another to a list of its own, and notes what it was told of each."""

    def __init__(self, name, port, over_http):
        super().__init__(daemon=True)
        self.name, self.port, self.over_http = name, port, over_http
        self.told = {}
        self.closed = []
        self.halt = False

    def run(self):
        number, connection = 0, None
        while not self.halt:
            number += 1
            try:
                if connection is None:
                    connection = http.client.HTTPConnection('127.0.0.1', self.port, timeout=30) if self.over_http else Redis(self.port)
                self.told[number] = self.over_http_told(connection, number) if self.over_http else self.over_resp_told(connection, number)
            except (OSError, ConnectionError, http.client.HTTPException) as error:
                self.told[number] = 'unknown'
                self.closed.append((time.monotonic(), repr(error)))
                connection = None
            time.sleep(0.002)

    def over_resp_told(self, connection, number):
        # Every third over a link of its own.
        words = ('EVAL', "return redis.call('rpush', KEYS[1], ARGV[1])", 1, self.name, number) if number % 3 == 0 else ('RPUSH', self.name, number)
        reply = connection.command(*words)
        if isinstance(reply, int):
            return 'written'
        return 'unknown' if str(reply).startswith('UNKNOWN') else 'refused'

    def over_http_told(self, connection, number):
        connection.request('GET', '/RPUSH/%s/%d' % (self.name, number))
        answer = connection.getresponse()
        answer.read()
        return {200: 'written', 504: 'unknown'}.get(answer.status, 'refused')

    def count(self, what):
        return sum(1 for told in list(self.told.values()) if told == what)


def memory_and_files(pid):
    with open('/proc/%d/statm' % pid) as file:
        pages = int(file.read().split()[1])
    return pages * os.sysconf('SC_PAGE_SIZE') / 1e6, len(os.listdir('/proc/%d/fd' % pid))


def failover(cluster, admin, writers, is_planned, problems):
    old = cluster.master()
    before = [(w.count('unknown'), w.count('refused'), len(w.closed)) for w in writers]
    if is_planned:
        connection = http.client.HTTPConnection('127.0.0.1', admin, timeout=40)
        connection.request('PUT', '/failover')
        answer = connection.getresponse()
        text = answer.read().decode().strip()
        if answer.status != 200:
            problems.append('planned failover: ' + text)
    else:
        cluster.servers[old].kill()
        wait('another master', lambda: cluster.master() != old)
        text = 'killed %d, new master %d' % (old, cluster.master())
        cluster.start_replica(old, cluster.master())
    time.sleep(2)
    after = [(w.count('unknown'), w.count('refused'), len(w.closed)) for w in writers]
    unknown, refused, closed = [sum(b[i] - a[i] for a, b in zip(before, after)) for i in range(3)]
    print('%s: %s; unknown %d, refused %d, closed %d' % ('planned' if is_planned else 'crash', text, unknown, refused, closed), flush=True)
    if closed:
        problems.append('%d connections closed by a failover' % closed)
    if is_planned and (unknown or refused):
        problems.append('a planned failover left %d outcomes unknown and refused %d commands' % (unknown, refused))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--seconds', type=float, default=600)
    parser.add_argument('--binary', default=os.path.join(ROOT, '.build', 'release', 'mastergate'), metavar='PATH')
    options = parser.parse_args()
    folder = tempfile.mkdtemp(prefix='mastergate-soak-')
    atexit.register(lambda: (end_all(), shutil.rmtree(folder, True)))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    cluster = SentinelGroup(folder)
    resp, web, admin = free_ports(3)
    log = os.path.join(folder, 'mastergate.log')
    proxy = start([options.binary, 'run', '--sentinel', ','.join('127.0.0.1:%d' % port for port in cluster.sentinels), '--listen', '127.0.0.1:%d' % resp,
                   '--http', '127.0.0.1:%d' % web, '--admin', '127.0.0.1:%d' % admin, '--log-level', 'warning'], open(log, 'wb'))
    wait('Mastergate', lambda: Redis(resp).command('PING') == 'PONG')
    writers = [Writer('list-%d' % index, resp if index < 6 else web, index >= 6) for index in range(8)]
    for writer in writers:
        writer.start()
    samples, problems, count, began = [], [], 0, time.monotonic()
    while time.monotonic() - began < options.seconds:
        next_failover = time.monotonic() + PERIOD
        count += 1
        wait('the cluster to be in step', cluster.is_in_sync)
        failover(cluster, admin, writers, count % 2 == 1, problems)
        while time.monotonic() < next_failover:
            samples.append(memory_and_files(proxy.pid))
            time.sleep(1)
        if proxy.poll() is not None:
            sys.exit('soak: the proxy has ended: ' + open(log).read()[-2000:])
    for writer in writers:
        writer.halt = True
    for writer in writers:
        writer.join(40)
    check(cluster, writers, problems)
    grown(samples, problems)
    total = {what: sum(w.count(what) for w in writers) for what in ('written', 'unknown', 'refused')}
    print('%d failovers in %d s; commands %s' % (count, time.monotonic() - began, total))
    for problem in problems:
        print('FAILED: ' + problem)
    sys.exit(1 if problems else 0)


def check(cluster, writers, problems):
    client, lost = Redis(cluster.master()), 0
    for writer in writers:
        values = [int(value) for value in client.command('LRANGE', writer.name, 0, -1)]
        if len(values) != len(set(values)):
            problems.append('%s: %d values are there twice' % (writer.name, len(values) - len(set(values))))
        denied = [value for value in values if writer.told.get(value) == 'refused']
        if denied:
            problems.append('%s: %d values are there of which the client was told that they were not executed' % (writer.name, len(denied)))
        if values != sorted(values):
            problems.append('%s: written in another order than sent' % writer.name)
        there = set(values)
        lost += sum(1 for value, told in writer.told.items() if told == 'written' and value not in there)
    print('acknowledged and lost with a killed master, which had not replicated them: %d' % lost)


def grown(samples, problems):
    third = max(1, len(samples) // 3)
    for index, what, bound in ((0, 'memory (MB)', GROWTH_MAX_MB), (1, 'open files', GROWTH_MAX_FILES)):
        first, last = [sorted(sample[index] for sample in part)[len(part) // 2] for part in (samples[:third], samples[-third:])]
        print('%s: median of the first third %.1f, of the last %.1f' % (what, first, last))
        if last - first > bound:
            problems.append('%s grew from %.1f to %.1f' % (what, first, last))


if __name__ == '__main__':
    main()
