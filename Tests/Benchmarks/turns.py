#!/usr/bin/env python3
"""Compares the CPU time per request of two or more builds, to a few percent also on a noisy machine.

The speed of a shared machine changes by a third from one second to the next. So all builds run at once before one redis-server, and get the
same load in turns of 25 ms. Each round gives one ratio to the first build; the table has their median and its 95 % interval.

    python3 Tests/Benchmarks/turns.py before/mastergate .build/release/mastergate
    python3 Tests/Benchmarks/turns.py --only get,multi 'another-proxy {port} {redis}' .build/release/mastergate

A command with {port} or {http}, and {redis} for the server's port, is run as it is. Name one build twice to see what noise is left.
"""
import argparse, collections, contextlib, os, resource, shlex, socket, statistics, subprocess, sys, tempfile, time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.realpath(__file__)), '..', 'Library'))
from backends import start_server
from programs import free_port

Measure = collections.namedtuple('Measure', 'request clients depth ending', defaults=(50, 1, 'keep'))
VALUE = 'v' * 64


def resp(*commands):
    return ''.join('*%d\r\n' % len(words) + ''.join('$%d\r\n%s\r\n' % (len(word), word) for word in words) for words in map(str.split, commands))


def http(method, path, body=''):
    return '%s %s HTTP/1.1\r\nHost: localhost\r\n%s\r\n%s' % (method, path, 'Content-Length: %d\r\n' % len(body) if body else '', body)


GET, SET, HTTP_GET = resp('GET key'), resp('SET key ' + VALUE), http('GET', '/GET/key')
# One of so many keys, as in turns.c.
ANY_GET, KEYS = resp('GET key:__rand_int__'), 20_000
USUAL = ' --upstream 127.0.0.1:{redis} --listen 127.0.0.1:{port} --http 127.0.0.1:{http} --admin off --threads 1'
MEASURES = {
    'get': Measure(GET), 'set': Measure(SET), 'get_p16': Measure(GET, depth=16), 'set_p16': Measure(SET, depth=16),
    'keys': Measure(ANY_GET), 'keys_p16': Measure(ANY_GET, depth=16), 'setkeys_p16': Measure(resp('SET key:__rand_int__ ' + VALUE), depth=16),
    'ping1': Measure(GET, 1), 'c1000': Measure(GET, 1000), 'churn': Measure(GET, ending='close'),
    'big100k': Measure(resp('GET big100k'), 8), 'big1m': Measure(resp('GET big1m'), 8),
    'multi': Measure(resp('MULTI', 'SET key ' + VALUE, 'GET key', 'EXEC')),
    'script': Measure(resp("EVAL return(redis.call('get',KEYS[1])) 1 key")),
    'hget': Measure(HTTP_GET), 'hpipe': Measure(HTTP_GET, depth=16), 'hbig': Measure(http('GET', '/GET/big100k.raw'), 8),
    'hput': Measure(http('PUT', '/SET/key', VALUE)), 'hpost': Measure(http('POST', '/', 'SET/key/' + VALUE)),
    'h1000': Measure(HTTP_GET, 1000), 'h1': Measure(HTTP_GET, 1),
}


def start(stack, command, *ports):
    """Runs `command` until `stack` is closed. Returns its process id once it listens at all `ports`, which it opens one after another."""
    process = stack.enter_context(subprocess.Popen(shlex.split(command), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
    stack.callback(process.kill)
    for _ in range(500):
        with contextlib.suppress(OSError):
            for port in ports:
                socket.create_connection(('127.0.0.1', port)).close()
            return process.pid
        time.sleep(.02)
    raise SystemExit('%s does not listen' % command)


def build(name, folder, *options):
    """Compiles the C file `name` of this folder. Returns the path of the result."""
    result = os.path.join(folder, name)
    subprocess.run(['clang', '-O2', '-o', result, os.path.join(os.path.dirname(os.path.abspath(__file__)), name + '.c'), *options], check=True)
    return result


def start_redis(stack, folder):
    """Runs a redis-server with the keys of all measures until `stack` is closed. Returns its port."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    server = start_server(folder)
    stack.callback(server.kill)
    port = server.port
    sizes = {'key': len(VALUE), 'big100k': 100_000, 'big1m': 1_000_000, **{'key:%012d' % number: len(VALUE) for number in range(KEYS)}}
    commands = resp(*('SET %s %s' % (key, 'v' * size) for key, size in sizes.items()))
    subprocess.run(['redis-cli', '-p', str(port), '--pipe'], input=commands.encode(), stdout=subprocess.DEVNULL, check=True)
    return port


def front(measure):
    return 'port' if measure.request.startswith('*') else 'http'


def turns(load, measure, targets, rounds):
    """Loads the targets (PORT:PID). Returns for each turn: the target's index, requests, and in nanoseconds its CPU time, the time passed and p99."""
    lines = subprocess.run([load, str(measure.clients), str(measure.depth), str(rounds), measure.ending, *targets],
                           input=(measure.request * measure.depth).encode(), stdout=subprocess.PIPE, check=True).stdout.splitlines()
    return [tuple(map(int, line.split())) for line in lines]


def compare(load, measure, targets, rounds):
    """Returns one cell for each target (PORT:PID): microseconds of CPU per request, the ratio to the first target, and those of the rates and of p99."""
    costs, times = [[] for _ in targets], [[] for _ in targets]
    tails = [[] for _ in targets]
    for index, requests, cpu, passed, tail in turns(load, measure, targets, rounds):
        tails[index].append(tail)
        costs[index].append(cpu / requests / 1000)
        times[index].append(passed / requests)
    cells = ['%7.2f' % statistics.median(costs[0])]
    for cost, passed, tail in zip(costs[1:], times[1:], tails[1:]):
        ratios = sorted(one / first for one, first in zip(cost, costs[0]))
        outside = max(0, int(rounds / 2 - rounds ** .5))
        cells.append('%7.2f = %.3f (%.2f to %.2f), rate %.2f, p99 %d us = %.2f' % (
            statistics.median(cost), statistics.median(ratios), ratios[outside], ratios[-1 - outside],
            statistics.median(first / one for one, first in zip(passed, times[0])),
            statistics.median(tail) / 1000, statistics.median(one / first for one, first in zip(tail, tails[0]))))
    return cells


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('builds', nargs='+', metavar='BUILD')
    parser.add_argument('--only', default=','.join(MEASURES), help='measures, of %(default)s')
    parser.add_argument('--rounds', type=int, default=200)
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        load, redis = build('turns', folder), start_redis(stack, folder)
        commands = [command if '{redis}' in command else command + USUAL for command in options.builds]
        for name in options.only.split(','):
            with contextlib.ExitStack() as proxies:
                targets = []
                for command in (command for command in commands if '{%s}' % front(MEASURES[name]) in command):
                    ports = dict(redis=redis, port=free_port(), http=free_port())
                    port = ports[front(MEASURES[name])]
                    targets.append('%d:%d' % (port, start(proxies, command.format(**ports), port)))
                print('%-11s' % name, ' |'.join(compare(load, MEASURES[name], targets, options.rounds)), flush=True)


if __name__ == '__main__':
    main()
