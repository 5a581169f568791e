"""Programs that know Redis Sentinel alone, behind Mastergate: they ask listen.sentinel for the master, and get Mastergate's own address.

redis-py's Sentinel class, a Celery worker with a broker of sentinel://, Sidekiq and node-redis's createSentinel where they can be had, and
redis-cli, before and after a failover. The packages come from PyPI and npm into folders below .build.
"""
import os, shutil, subprocess, time

from backends import SentinelGroup
from blocking_redis import Redis
from environments import environment
from programs import ROOT, free_port, start
from waiting import wait

CELERY = """
import celery, redis
app = celery.Celery('jobs', broker='sentinel://127.0.0.1:%(sentinel)d')
app.conf.broker_transport_options = {'master_name': 'mymaster'}

@app.task
def note(name):
    redis.Redis(port=%(redis)d).rpush('done', name)
"""

SIDEKIQ = """
require 'sidekiq'
BROKER = {url: 'redis://mymaster', sentinels: [{host: '127.0.0.1', port: %(sentinel)d}]}
Sidekiq.configure_server { |settings| settings.redis = BROKER }
Sidekiq.configure_client { |settings| settings.redis = BROKER }
class Note
  include Sidekiq::Worker
  def perform(name) = Sidekiq.redis { |client| client.rpush('done', name) }
end
"""

NODE = """
import { createSentinel } from 'redis'
const sentinel = createSentinel({ name: 'mymaster', sentinelRootNodes: [{ host: '127.0.0.1', port: %(sentinel)d }] })
sentinel.on('error', () => {})
await sentinel.connect()
await sentinel.set('by-node', '1')
process.stdout.write(await sentinel.get('by-node') + '\\n')
for await (const _ of process.stdin) process.stdout.write(String(await sentinel.incr('by-node')) + '\\n')
sentinel.destroy()
"""


def python_programs():
    return str(environment('sentinel-clients', 'redis', 'celery[redis]') / 'bin/python')


def node_folder():
    """A folder with node-redis; None where npm or its registry is not there."""
    if not shutil.which('npm'):
        return None
    folder = os.path.join(ROOT, '.build', 'sentinel-clients', 'node')
    if not os.path.exists(os.path.join(folder, 'node_modules', 'redis')):
        os.makedirs(folder, exist_ok=True)
        if subprocess.run(['npm', 'install', '--silent', '--no-fund', '--no-audit', '--fetch-retries=0', 'redis'], cwd=folder).returncode:
            print('-   node-redis cannot be installed here', flush=True)
            return None
    return folder


def test_clients_work_before_and_after_a_failover(start_mastergate, tmp_path):
    python, node, folder = python_programs(), node_folder(), str(tmp_path)
    cluster, ports = SentinelGroup(folder), {'sentinel': free_port()}
    ports['redis'] = start_mastergate(cluster.flag, '--listen-sentinel', '127.0.0.1:%(sentinel)d' % ports).listen
    found = subprocess.run(['redis-cli', '-p', str(ports['sentinel']), 'SENTINEL', 'get-master-addr-by-name', 'mymaster'], stdout=subprocess.PIPE, text=True)
    assert found.stdout.split() == ['127.0.0.1', str(ports['redis'])], found.stdout

    with open(os.path.join(folder, 'jobs.py'), 'w') as file:
        file.write(CELERY % ports)
    worker = start([python, '-m', 'celery', '-A', 'jobs', '--workdir', folder, 'worker', '-P', 'solo', '-l', 'warning'])
    with open(os.path.join(folder, 'jobs.rb'), 'w') as file:
        file.write(SIDEKIQ % ports)
    sidekiq = shutil.which('sidekiq') and start(['sidekiq', '-r', file.name, '-c', '1'])
    if not sidekiq:
        print('-   Sidekiq is left out: apt-get install ruby-sidekiq', flush=True)
    program = subprocess.Popen([python, '-c', """
import sys
from redis.sentinel import Sentinel
master = Sentinel([('127.0.0.1', %(sentinel)d)], socket_timeout=5).master_for('mymaster', socket_timeout=30)
for line in sys.stdin:
    print(master.incr('by-python'), flush=True)
""" % ports], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    programs = {'redis-py': program}
    if node:
        with open(os.path.join(node, 'client.mjs'), 'w') as file:
            file.write(NODE % ports)
        programs['node-redis'] = subprocess.Popen(['node', 'client.mjs'], cwd=node, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert programs['node-redis'].stdout.readline() == '1\n'

    def all_work(count):
        for name, program in programs.items():
            program.stdin.write('again\n')
            program.stdin.flush()
            answer = program.stdout.readline()
            assert int(answer) == count + (name == 'node-redis'), (name, answer)
        subprocess.run([python, '-c', 'import jobs; jobs.note.delay("%d")' % count], cwd=folder, check=True)
        wait('the job', lambda: str(count) in Redis(ports['redis']).command('LRANGE', 'done', '0', '-1'))
        assert worker.poll() is None
        if sidekiq:
            subprocess.run(['ruby', '-r', './jobs.rb', '-e', 'Note.perform_async("ruby %d")' % count], cwd=folder, check=True)
            wait("Sidekiq's job", lambda: 'ruby %d' % count in Redis(ports['redis']).command('LRANGE', 'done', '0', '-1'))

    all_work(1)
    old = cluster.master()
    assert Redis(cluster.sentinels[0]).command('SENTINEL', 'FAILOVER', 'mymaster') == 'OK'
    wait('the failover', lambda: cluster.master() != old)
    time.sleep(1)
    all_work(2)
    for program in programs.values():
        program.stdin.close()
        program.wait(10)
