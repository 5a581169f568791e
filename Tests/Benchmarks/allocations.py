#!/usr/bin/env python3
"""Counts the allocations of the whole running program under the loads of turns.py. Fails if they grow with the requests.

    python3 Tests/Benchmarks/allocations.py [--only get,multi] [.build/release/mastergate]

Timers allocate, and so do the 250 commands a second that are sampled for the status page. So the bound is one for each second, far below
the rate of any load. New clients allocate as well: a load runs briefly and for longer, and only the difference counts.
"""
import argparse, contextlib, os, socket, struct, sys, tempfile, time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.realpath(__file__)), '..', 'Library'))
import turns
from programs import free_port

CACHE = ' --cache-keys key*'
# The name, the measure, and further flags.
LOADS = [(name, name, '') for name in 'get set get_p16 set_p16 ping1 c1000 multi script hget hpipe hput hpost h1000 h1'.split()] + [
    ('cache:' + name, name, CACHE) for name in 'get get_p16 keys_p16 set setkeys_p16 multi hget hpipe hput'.split()]
PER_SECOND_MAX = 6000
# What 1,000 new clients allocate varies by thousands between runs, so the long run must take seconds.
SHORT_ROUNDS, LONG_ROUNDS, TURN_SECONDS = 2, 128, .025


class Counter:
    """The number of allocations of a program that was started with `environment`."""

    def __init__(self, library, folder):
        self.path = os.path.join(folder, 'count')
        with open(self.path, 'wb') as file:
            file.write(bytes(8))
        self.environment = 'env LD_PRELOAD=%s ALLOCATIONS_FILE=%s ' % (library, self.path)

    def read(self):
        with open(self.path, 'rb') as file:
            return struct.unpack('Q', file.read(8))[0]

    def during(self, work):
        """Returns the allocations during `work`, the requests that it has made, and its seconds."""
        before, began = self.read(), time.monotonic()
        requests = work()
        return self.read() - before, requests, time.monotonic() - began


def renew_cached_reply(ports):
    """Returns when the cache answers with a new reply. At an age of 10 s its header grows by a digit, which the load takes for a fault."""
    with socket.create_connection(('127.0.0.1', ports['http']), 5) as client:
        client.sendall(turns.http('PUT', '/SET/key', turns.VALUE).encode())
        client.recv(4096)
        for _ in range(500):
            client.sendall(turns.HTTP_GET.encode())
            if b'X-Mastergate-Cache: hit' in client.recv(4096):
                break
            time.sleep(.01)
        else:
            raise SystemExit('the cache does not answer')


def fill_cache(ports):
    """Reads each key once the cache answers."""
    renew_cached_reply(ports)
    with socket.create_connection(('127.0.0.1', ports['port']), 5) as client, client.makefile('rb') as replies:
        for number in range(turns.KEYS):
            client.sendall(turns.resp('GET key:%012d' % number).encode())
            replies.read(len(turns.VALUE) + 7)


def per_second(counter, run):
    """Returns the allocations and the requests in each second of `run`, which takes a number of rounds and returns its requests."""
    run(LONG_ROUNDS // 2)
    short, long = counter.during(lambda: run(SHORT_ROUNDS)), counter.during(lambda: run(LONG_ROUNDS))
    count, requests, seconds = (more - less for more, less in zip(long, short))
    # On a busy machine, the clients of the short run can take long to connect.
    seconds = max(seconds, (LONG_ROUNDS - SHORT_ROUNDS) * TURN_SECONDS)
    return max(0, count) / seconds, requests / seconds


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('program', nargs='?', default='.build/release/mastergate')
    parser.add_argument('--only', default=','.join(name for name, _, _ in LOADS), help='loads, of %(default)s')
    options = parser.parse_args()
    faults = []
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        headers = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'CMeasurement/include')
        counter = Counter(turns.build('allocations', folder, '-shared', '-fPIC', '-I', headers), folder)
        load, redis = turns.build('turns', folder), turns.start_redis(stack, folder)
        for name, measure, flags in (row for row in LOADS if row[0] in options.only.split(',')):
            measure, ports = turns.MEASURES[measure], dict(redis=redis, port=free_port(), http=free_port())
            with contextlib.ExitStack() as proxy:
                command = counter.environment + options.program + turns.USUAL.format(**ports) + flags
                target = '%d:%d' % (ports[turns.front(measure)], turns.start(proxy, command, ports['port'], ports['http']))
                if flags:
                    fill_cache(ports)

                def run(rounds: int) -> int:
                    if flags:
                        renew_cached_reply(ports)
                    return sum(turn[1] for turn in turns.turns(load, measure, [target], rounds))

                count, requests = per_second(counter, run)
            print('%-18s %8d allocations and %8d requests a second' % (name, count, requests), flush=True)
            if count > PER_SECOND_MAX:
                faults.append(name)
    if faults:
        sys.exit('these loads allocate for each request: ' + ', '.join(faults))


if __name__ == '__main__':
    main()
