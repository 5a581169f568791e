"""The Kubernetes start scripts, run for real: k8s/base/scripts with the servers, sentinels and a Mastergate in network
namespaces that stand for pods.

    make pods                                   # five minutes; root is needed for the namespaces

Each pod has an address of its own, and a new one whenever it is made anew; its volume is a folder that stays. Names are
answered by a DNS server in here as a cluster's own does it: those of pods that are gone at once with "no such name". What
lies outside the cluster is answered never, and a server or a sentinel that asks for it has failed: it would stand still.
"""
import contextlib, os, re, shutil, signal, socket, struct, subprocess, sys, threading, time

FOLDER = os.path.dirname(os.path.realpath(__file__))
sys.path[:0] = [FOLDER, os.path.join(FOLDER, '..', 'Library')]
from waiting import waiter
import exhaustion
from blocking_redis import Redis

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BASE = os.path.join(ROOT, 'k8s', 'base')
COMPONENTS = os.path.join(ROOT, 'k8s', 'components')
MASTERGATE = os.environ.get('MASTERGATE', os.path.join(ROOT, '.build', 'release', 'mastergate'))
NAMESPACE, HERE, USER = 'test', '10.79.0.1', 10999
PASSWORDS = {'redis': 'r-secret', 'sentinel': 's-secret', 'clients': 'c-secret'}
# How long a former password counts, and how often the pods look at their files, in seconds.
OVERLAP, PAUSE = 12, 1


def run(*words):
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


class Names(threading.Thread):
    """The cluster's DNS."""

    def __init__(self):
        super().__init__(daemon=True)
        self.lock, self.records, self.outside, self.slow = threading.Lock(), {}, [], set()
        # For so many seconds each answer is kept, also "no such name", as by CoreDNS.
        self.cache_seconds, self.kept = 0, {}
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((HERE, 53))

    def run(self):
        while True:
            query, peer = self.socket.recvfrom(512)
            labels, place = [], 12
            while query[place]:
                labels.append(query[place + 1:place + 1 + query[place]].decode().lower())
                place += 1 + query[place]
            kind = struct.unpack('!H', query[place + 1:place + 3])[0]
            name, question = '.'.join(labels), query[12:place + 5]
            if not name.endswith('.cluster.local'):
                with self.lock:
                    self.outside.append((peer[0], name))
                continue
            with self.lock:
                found = [a for (host, service), a in self.records.items()
                         if name in ('%s.%s.%s.svc.cluster.local' % (host, service, NAMESPACE), '%s.%s.svc.cluster.local' % (service, NAMESPACE))]
            if name not in self.kept or time.monotonic() >= self.kept[name][0]:
                self.kept[name] = time.monotonic() + self.cache_seconds, found
            found = self.kept[name][1]
            addresses = found if kind == 1 else []
            head = query[:2] + struct.pack('!HHHHH', 0x8580 | (0 if found else 3), 1, len(addresses), 0, 0)
            answers = b''.join(b'\xc0\x0c' + struct.pack('!HHIH', 1, 1, 1, 4) + socket.inet_aton(a) for a in addresses)
            # The pod that has asked may be gone.
            with contextlib.suppress(OSError):
                self.socket.sendto(head + question + answers, peer)


def environment_file(folder):
    with open(os.path.join(folder, 'cluster.env')) as file:
        return dict(line.strip().split('=', 1) for line in file if '=' in line and not line.startswith('#'))


class Pod:
    """One pod; its script runs as the manifests have it, with what its volume holds."""
    count, manifests = 0, BASE
    # As terminationGracePeriodSeconds of the servers.
    grace_seconds = 60

    def __init__(self, cluster, name, service, script):
        self.cluster, self.name, self.service, self.script = cluster, name, service, script
        self.volume = os.path.join(cluster.folder, name)
        self.log = os.path.join(cluster.folder, name + '.log')
        self.process = self.address = self.network = None
        os.makedirs(os.path.join(cluster.folder, 'secrets', name))
        for secret in PASSWORDS:
            self.learn(secret)
        self.new_volume()

    def learn(self, secret):
        """Writes the present password into the pod's file, as the kubelet does at some time after a change."""
        # With a line's end, as they come out of many people's files.
        self.cluster.write(os.path.join('secrets', self.name, secret), PASSWORDS[secret] + '\n')

    def new_volume(self):
        shutil.rmtree(self.volume, ignore_errors=True)
        os.mkdir(self.volume)
        os.chown(self.volume, USER, USER)

    def start(self, **environment):
        """Makes the pod: a network of its own with an address that nobody had, then the process."""
        Pod.count += 1
        self.network, link = 'pod%d' % Pod.count, 'v%d' % Pod.count
        self.address = '10.79.%d.%d' % (1 + Pod.count // 200, 1 + Pod.count % 200)
        run('ip', 'netns', 'add', self.network)
        run('ip', 'link', 'add', link, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', self.network)
        run('ip', 'link', 'set', link, 'master', 'pods', 'up')
        run('ip', '-n', self.network, 'addr', 'add', self.address + '/16', 'dev', 'eth0')
        for device in ('eth0', 'lo'):
            run('ip', '-n', self.network, 'link', 'set', device, 'up')
        with self.cluster.names.lock:
            self.cluster.names.records[(self.name, self.service)] = self.address
        self.restart(**environment)

    def restart(self, **environment):
        """Starts the process in the pod that is there, as a container that has crashed is started again."""
        self.variables = dict(environment_file(self.manifests), PATH=os.environ['PATH'], POD_NAME=self.name, POD_IP=self.address,
                              DOMAIN='.%s.svc.cluster.local.' % NAMESPACE, SELF='%s.%s' % (self.name, self.service), DATA=self.volume,
                              CONFIG=os.path.join(self.manifests, 'redis.conf'), REDIS_PASSWORD_FILE=self.secret('redis'),
                              PASSWORD_FILE=self.secret('redis'), SENTINEL_PASSWORD_FILE=self.secret('sentinel'),
                              PASSWORD_OVERLAP=str(OVERLAP), PASSWORD_PAUSE=str(PAUSE), COMMON=os.path.join(BASE, 'scripts'), **environment)
        self.variables.update(self.cluster.overrides)
        self.process = self.spawn(['sh', os.path.join(self.manifests, 'scripts', self.script)])

    def secret(self, name):
        return os.path.join(self.cluster.folder, 'secrets', self.name, name)

    def spawn(self, words):
        setup = 'mount --bind %s/resolv.conf /etc/resolv.conf && mount --bind %s/hosts /etc/hosts && exec "$@"' % ((self.cluster.folder,) * 2)
        prefix = ['ip', 'netns', 'exec', self.network, 'unshare', '-m', 'sh', '-c', setup, 'sh',
                  'setpriv', '--reuid', str(USER), '--regid', str(USER), '--clear-groups', '--no-new-privs', '--bounding-set=-all']
        with open(self.log, 'ab') as log:
            return subprocess.Popen(prefix + words, env=self.variables, cwd='/', stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                                    start_new_session=True)

    def kill(self):
        """Ends the pod as a lost node does: process, address and name are gone at once."""
        self.end(signal.SIGKILL)

    def stop(self):
        """Ends the pod as Kubernetes does on purpose: the stop script, SIGTERM, and the name is gone."""
        self.spawn(['sh', os.path.join(BASE, 'scripts', 'redis-stop.sh')]).wait(self.grace_seconds)
        self.end(signal.SIGTERM)

    def end(self, number):
        logged_bytes = os.path.getsize(self.log)
        self.process.send_signal(number)
        try:
            self.process.wait(self.grace_seconds)
        except subprocess.TimeoutExpired:
            # Redis drops a SIGTERM while it writes its first append-only file, as after a full copy. Kubernetes then kills the server.
            with open(self.log, 'rb') as log:
                log.seek(logged_bytes)
                assert b"Writing initial AOF, can't exit" in log.read(), '%s has not ended within %d s' % (self.name, self.grace_seconds)
            self.process.kill()
            self.process.wait()
        # A container ends with its first process.
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        with self.cluster.names.lock:
            del self.cluster.names.records[(self.name, self.service)]
        run('ip', 'netns', 'del', self.network)

    def ask(self, *words):
        kind = 'sentinel' if self.service == 'sentinel' else 'redis'
        return Redis(26379 if kind == 'sentinel' else 6379, self.address, PASSWORDS[kind], 2.0).command(*words)

    @property
    def full_name(self):
        return '%s.%s.%s.svc.cluster.local.' % (self.name, self.service, NAMESPACE)


class Mastergate(Pod):
    """Mastergate with the configuration of the manifests."""

    def restart(self, **environment):
        self.variables = dict(environment, PATH=os.environ['PATH'])
        with open(os.path.join(self.manifests, 'mastergate-settings.yaml')) as file:
            text = file.read().replace('/run/secrets/mastergate', os.path.join(self.cluster.folder, 'secrets', self.name))
        path = os.path.join(self.cluster.folder, self.name + '.yaml')
        with open(path, 'w') as file:
            file.write(text)
        self.process = self.spawn([MASTERGATE, 'run', '--config', path])

    def page(self, path):
        with socket.create_connection((self.address, 9379), 2.0) as connection:
            connection.sendall(b'GET %s HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n' % path.encode())
            return connection.makefile('rb').read().decode()


class Job(Pod):
    """A pod of components/backup with the volume of the backups."""

    def restart(self, **environment):
        scripts = os.path.join(COMPONENTS, 'backup')
        self.variables = dict(PATH=os.environ['PATH'], HOST='mastergate', PASSWORD_FILE=self.secret('clients'), BACKUPS=self.volume, KEEP='2',
                              CONFIG=os.path.join(BASE, 'redis.conf'), COMMON=os.path.join(BASE, 'scripts'), **environment)
        self.process = self.spawn(['sh', os.path.join(scripts, self.script)])

    def run(self, script, **environment):
        """What the Job's pod ends with."""
        self.script = script
        self.start(**environment)
        status = self.process.wait(60)
        self.kill()
        return status


class Cluster:
    def __init__(self, folder):
        self.folder = folder
        # Variables of all servers and sentinels, in place of those of the manifests.
        self.overrides = {}
        os.chmod(folder, 0o755)
        self.write('resolv.conf', 'nameserver %s\nsearch %s.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n' % (HERE, NAMESPACE))
        self.write('hosts', '127.0.0.1 localhost\n')
        self.names = Names()
        self.names.start()
        self.servers = [Pod(self, 'redis-%d' % i, 'redis', 'redis.sh') for i in range(3)]
        self.sentinels = [Pod(self, 'sentinel-%d' % i, 'sentinel', 'sentinel.sh') for i in range(3)]
        self.mastergate = Mastergate(self, 'mastergate-0', 'mastergate', None)

    def write(self, name, text):
        with open(os.path.join(self.folder, name), 'w') as file:
            file.write(text)

    def masters(self):
        """Who says that it is the master."""
        found = []
        for server in self.servers:
            try:
                if server.ask('ROLE')[0] == 'master':
                    found.append(server)
            except (OSError, TypeError):
                pass
        return found

    def settled(self):
        """The master, when everybody agrees on it: one master, two replicas that may succeed it, three sentinels that know two more."""
        masters = self.masters()
        if len(masters) != 1:
            return None
        master = masters[0]
        if master.ask('INFO', 'replication').count('state=online') != 2:
            return None
        if any('slave_priority:0' in server.ask('INFO', 'replication') for server in self.servers):
            return None
        for sentinel in self.sentinels:
            if sentinel.ask('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster') != [master.full_name, '6379']:
                return None
            answer = sentinel.ask('SENTINEL', 'MASTER', 'mymaster')
            fields = dict(zip(answer[::2], answer[1::2]))
            if (fields['num-other-sentinels'], fields['num-slaves'], fields['flags']) != ('2', '2', 'master'):
                return None
        return master

    def await_settled(self, what, seconds=60.0):
        master = wait('all to agree: ' + what, self.settled, seconds)
        wait('Mastergate to be ready: ' + what, lambda: ' 200 ' in self.mastergate.page('/readyz').split('\r\n')[0])
        # Otherwise it learns of the next failover only when the master is gone.
        wait('Mastergate to hear all sentinels: ' + what, lambda: self.mastergate.page('/metrics').count('mastergate_sentinel_up{') == 3
             == len(re.findall(r'^mastergate_sentinel_up{.* 1$', self.mastergate.page('/metrics'), re.M)))
        return master


class Writer(threading.Thread):
    """A client of Mastergate that counts without a pause, and what it was told."""

    def __init__(self, address):
        super().__init__(daemon=True)
        self.address, self.isEnding = address, False
        self.written, self.unknown, self.refused, self.others, self.longest = 0, 0, 0, [], 0.0
        self.start()

    def run(self):
        client = Redis(6379, self.address, PASSWORDS['clients'], 90.0)
        # What an earlier writer has counted would hide a loss.
        client.command('DEL', 'n')
        while not self.isEnding:
            began = time.monotonic()
            try:
                reply = client.command('INCR', 'n')
            except OSError as error:
                self.others.append(repr(error))
                return
            self.longest = max(self.longest, time.monotonic() - began)
            if isinstance(reply, int):
                self.written += 1
            elif str(reply).startswith('UNKNOWN'):
                self.unknown += 1
            elif str(reply).startswith('NOMASTER'):
                self.refused += 1
            else:
                self.others.append(str(reply))
            time.sleep(0.002)

    def finish(self):
        self.isEnding = True
        self.join(100)
        assert not self.others, 'a client was told: %s' % self.others[:3]
        return self


wait = waiter(60, (OSError, TypeError, KeyError, AttributeError))


def check_probes(cluster):
    """The probes that are commands, as the manifests have them, in every pod."""
    for pod in cluster.servers + cluster.sentinels:
        with open(os.path.join(BASE, pod.service + '.yaml')) as file:
            # A line's end in such a text is a space.
            commands = {re.sub(r'\s+', ' ', command) for command in re.findall(r"command: \[sh, -c, '([^']+)'\]", file.read())}
        assert commands, 'no probes in %s.yaml' % pod.service
        for command in commands:
            assert pod.spawn(['sh', '-c', command]).wait(10) == 0, '%s: %s' % (pod.name, command)


def tell(text, began):
    print('%6.1f s  %s' % (time.monotonic() - began, text), flush=True)


def scenarios(cluster):
    began = time.monotonic()
    pods = cluster.servers + cluster.sentinels
    for pod in pods + [cluster.mastergate]:
        pod.start()
    master = cluster.await_settled('the first start')
    assert master is cluster.servers[0], master.name
    check_probes(cluster)
    tell('first start, all at once: redis-0 is the master, every probe says yes', began)

    client = Redis(6379, cluster.mastergate.address, PASSWORDS['clients'])
    assert client.command('SET', 'kept', 'yes') == 'OK'
    assert client.command('WAIT', 2, 5000) == 2

    def data_is_there():
        assert client.command('GET', 'kept') == 'yes', 'the data is gone'

    # A lost node: process, name and address are gone.
    writer = Writer(cluster.mastergate.address)
    time.sleep(1)
    old = master
    old.kill()
    master = wait('another master', lambda: [m for m in cluster.masters() if m is not old])[0]
    time.sleep(2)
    writer.finish()
    tell('kill -9 of the master: %s took over, %d written, longest wait %d ms, unknown %d, refused %d'
         % (master.name, writer.written, writer.longest * 1000, writer.unknown, writer.refused), began)
    old.start()
    assert cluster.await_settled('the old master is back') is master
    data_is_there()
    tell('the old master is back with a new address, as a replica', began)

    # Its container crashes and is back before anybody decides.
    master.process.kill()
    master.process.wait()
    master.restart()
    assert cluster.await_settled('a master that came back at once') is master
    data_is_there()
    tell('a master whose container crashes and is back at once stays the master', began)

    ids = [sentinel.ask('SENTINEL', 'MYID') for sentinel in cluster.sentinels]
    for sentinel in cluster.sentinels:
        sentinel.kill()
        sentinel.start()
        assert cluster.await_settled(sentinel.name + ' is back') is master
    assert ids == [sentinel.ask('SENTINEL', 'MYID') for sentinel in cluster.sentinels]
    tell('every sentinel restarted in turn, each with a new address and its old id', began)

    # An update: the stop script hands over before the server ends.
    writer = Writer(cluster.mastergate.address)
    time.sleep(1)
    old = master
    old.stop()
    old.start()
    master = cluster.await_settled('the update of the master')
    assert master is not old
    writer.finish()
    assert writer.unknown == writer.refused == 0, 'a planned stop of the master is no loss'
    assert int(client.command('GET', 'n')) >= writer.written
    tell('the master stopped on purpose: %d written, longest wait %d ms, none failed' % (writer.written, writer.longest * 1000), began)

    # All pods are deleted at once, as when a namespace is emptied: whoever is master then has the newest data.
    writer = Writer(cluster.mastergate.address)
    time.sleep(1)
    endings = [threading.Thread(target=pod.stop) for pod in cluster.servers] + [threading.Thread(target=pod.end, args=(signal.SIGTERM,)) for pod in cluster.sentinels]
    for ending in endings:
        ending.start()
    for ending in endings:
        ending.join()
    # The master is the last to answer: the others are ready before it is, and must not take its place.
    for pod in sorted(pods, key=lambda pod: pod is master):
        pod.start()
        time.sleep(1)
    master = cluster.await_settled('everything stopped on purpose')
    writer.finish()
    assert int(client.command('GET', 'n')) >= writer.written, 'acknowledged writes are gone'
    tell('all six stopped on purpose at once: %d written, longest wait %d ms, none lost' % (writer.written, writer.longest * 1000), began)

    for pod in pods:
        pod.kill()
    for pod in pods:
        pod.start()
    assert cluster.await_settled('everything restarted') is master
    data_is_there()
    tell('all six killed and started at once: %s is the master as before, the data is there' % master.name, began)

    # The volume of the master is lost. The replicas know more than an empty server.
    master.kill()
    master.new_volume()
    master.start()
    old, master = master, cluster.await_settled('a master with an empty volume')
    assert master is not old
    data_is_there()
    tell('the master came back with an empty volume: %s took over, the data is there' % master.name, began)

    for sentinel in cluster.sentinels:
        sentinel.kill()
        sentinel.new_volume()
    for sentinel in cluster.sentinels:
        sentinel.start()
    assert cluster.await_settled('sentinels without a memory') is master
    tell('all sentinels lost their volumes: they found the master among the servers', began)

    change_passwords(cluster, began)
    master = cluster.await_settled('the changed passwords')
    client = Redis(6379, cluster.mastergate.address, PASSWORDS['clients'])

    # Nobody to ask: each goes on as what it was.
    for pod in pods:
        pod.kill()
    for server in cluster.servers:
        server.start(START_WAIT='10')
    wait('the servers to go on by themselves', lambda: cluster.masters() == [master] and master.ask('INFO', 'replication').count('state=online') == 2)
    for sentinel in cluster.sentinels:
        sentinel.start()
    assert cluster.await_settled('sentinels that come late') is master
    data_is_there()
    tell('servers without sentinels went on as what they were; the sentinels came later and agreed', began)

    read_replicas(cluster, began)
    back_up_and_restore(cluster, began)
    lose_the_first_volume(cluster, began)
    fill_memory_and_volumes(cluster, began)

    with cluster.names.lock:
        inside = {pod.address for pod in pods}
        asked = [entry for entry in cluster.names.outside if entry[0] != cluster.mastergate.address]
    assert not asked, 'names were looked up outside: %s' % asked[:3]
    assert cluster.mastergate.process.poll() is None
    tell('no name was looked up outside the cluster; one Mastergate was there all the time', began)


def environment_of(path):
    """The plain variables in a manifest."""
    with open(path) as file:
        return dict(re.findall(r'- {name: (\w+), value: "?([^"}]*)"?}', file.read()))


def read_replicas(cluster, began):
    """The Mastergate of components/replicas reads from replicas and does not write."""
    reader = Mastergate(cluster, 'mastergate-replicas-0', 'mastergate-replicas', None)
    reader.start(**environment_of(os.path.join(COMPONENTS, 'replicas', 'mastergate', 'mastergate.yaml')))
    client = wait('the Mastergate for reads', lambda: Redis(6379, reader.address, PASSWORDS['clients']))
    wait('an answer', lambda: client.command('GET', 'kept') == 'yes')
    answer = str(client.command('SET', 'kept', 'no'))
    assert answer.startswith('NOPERM'), answer
    replicas = [server for server in cluster.servers if server not in cluster.masters()]
    # The master answers the first reads, until Mastergate has checked a replica.
    wait('a replica to be asked', lambda: client.command('GET', 'kept') and any('cmdstat_get:' in each.ask('INFO', 'commandstats') for each in replicas), 5.0)
    reader.stop()
    tell('a second Mastergate answered reads from a replica and refused to write', began)


def back_up_and_restore(cluster, began):
    """A backup through Mastergate, the loss of everything, and the way back."""
    client = Redis(6379, cluster.mastergate.address, PASSWORDS['clients'])
    client.command('FLUSHALL')
    for i in range(2500):
        client.command('SET', 'key:%d' % i, i)
    client.command('HSET', 'odd "key"\n\u00fc', 'field', 'value')
    client.command('SET', 'mortal', 1, 'EX', 5000)
    client.command('FUNCTION', 'LOAD', '#!lua name=l\nredis.register_function("f", function() return 7 end)')
    client.command('SELECT', 3)
    client.command('SET', 'elsewhere', 'yes')
    job = Job(cluster, 'backup-0', 'backup', None)
    for _ in range(3):
        assert job.run('backup.sh') == 0
        time.sleep(1)
    assert len(os.listdir(job.volume)) == 2, os.listdir(job.volume)

    pods = cluster.servers + cluster.sentinels
    for pod in pods:
        pod.kill()
    for pod in pods:
        pod.new_volume()
        pod.start()
    cluster.await_settled('an empty start')
    client = Redis(6379, cluster.mastergate.address, PASSWORDS['clients'])
    assert client.command('DBSIZE') == 0
    assert job.run('restore.sh') == 0
    assert client.command('DBSIZE') == 2502
    assert client.command('HGET', 'odd "key"\n\u00fc', 'field') == 'value'
    assert 4000 < client.command('TTL', 'mortal') <= 5000
    assert client.command('FCALL', 'f', 0) == 7
    client.command('SELECT', 3)
    assert client.command('GET', 'elsewhere') == 'yes'
    assert job.run('restore.sh') != 0, 'a backup was put over data that is there'
    assert job.run('restore.sh', OVERWRITE='yes') == 0
    tell('a backup through Mastergate, everything lost, and the data restored into empty servers', began)


def lose_the_first_volume(cluster, began):
    """redis-0 comes back empty while no replica can be promoted yet. It must not take that for a first start."""
    first, *replicas = cluster.servers
    assert cluster.await_settled('the restored data') is first
    client = Redis(6379, cluster.mastergate.address, PASSWORDS['clients'])
    assert client.command('SET', 'kept', 'yes') == 'OK'
    assert client.command('WAIT', 2, 5000) == 2
    for server in cluster.servers:
        server.kill()
    for replica in replicas:
        replica.start(START_WAIT='10')
    wait('the replicas to load their data', lambda: all(replica.ask('GET', 'kept') == 'yes' for replica in replicas))
    # At first the sentinels give no word, and later they name the empty server for longer than it waits.
    for sentinel in cluster.sentinels:
        sentinel.kill()
    first.new_volume()
    first.start(START_WAIT='3')
    time.sleep(2)
    for sentinel in cluster.sentinels:
        sentinel.start()
    master = cluster.await_settled('a first server with an empty volume', 90.0)
    assert master.ask('GET', 'kept') == 'yes', 'the replicas have copied the empty server'
    tell('redis-0 came back empty before a replica could be promoted: %s took over, the data is there' % master.name, began)


def fill_memory_and_volumes(cluster, began):
    """Whoever finds no room is told so, and nothing that was acknowledged is forgotten."""
    def replace(server):
        server.stop()
        if not os.path.ismount(server.volume):
            run('mount', '-t', 'tmpfs', '-o', 'size=200m,uid=%d' % USER, 'volume', server.volume)
        server.start(MEMORY_LIMIT=str(64 << 20))
        cluster.await_settled(server.name + ' with limits')

    for server in cluster.servers:
        replace(server)
    client = Redis(6379, cluster.mastergate.address, PASSWORDS['clients'], 90.0)
    written = exhaustion.write_until_memory_is_full(client)
    assert 0 < written <= 64 * 0.6, written
    replace(cluster.masters()[0])
    exhaustion.check_large_values(client, written)
    client.command('FLUSHALL')
    tell('full memory: %d values of 1 MB taken, the next refused with OOM, all there after a failover' % written, began)
    tell(exhaustion.write_while_volumes_are_full(client, [server.volume for server in cluster.servers]), began)


def change_passwords(cluster, began):
    """The passwords of Redis and the sentinels change while clients write, and each pod learns of it at another moment."""
    writer = Writer(cluster.mastergate.address)
    pods = cluster.servers + cluster.sentinels + [cluster.mastergate]
    former = dict(PASSWORDS)
    PASSWORDS.update(redis='r-changed', sentinel='s-changed')
    # Mastergate first: nobody else knows the new passwords yet. Then a server, which is lost and comes back in the middle.
    for index, pod in enumerate([cluster.mastergate] + [pod for pair in zip(cluster.servers, cluster.sentinels) for pod in pair]):
        for secret in ('redis', 'sentinel'):
            pod.learn(secret)
        time.sleep(1)
        if index == 3:
            cluster.servers[0].stop()
            cluster.servers[0].start()
    master = wait('all to know the passwords', cluster.settled)
    master.stop()
    master.start()
    wait('all to agree after a failover with the new passwords', cluster.settled)
    time.sleep(OVERLAP + 2 * PAUSE)

    def is_refused(pod):
        kind, port = ('sentinel', 26379) if pod.service == 'sentinel' else ('redis', 6379)
        return 'WRONGPASS' in str(Redis(port, pod.address).command('AUTH', former[kind]))

    for pod in pods[:-1]:
        wait('the former password to be refused by ' + pod.name, lambda: is_refused(pod))
    for server in cluster.servers:
        # The user who may only read has the same passwords.
        answers = [str(Redis(6379, server.address).command('AUTH', 'mastergate-reader', password)) for password in (PASSWORDS['redis'], former['redis'])]
        assert answers[0] == 'OK' and 'WRONGPASS' in answers[1], answers
    cluster.await_settled('the end of the former passwords').stop()
    wait('another master', lambda: len(cluster.masters()) == 1)
    for server in cluster.servers:
        if server.process.poll() is not None:
            server.start()
    cluster.await_settled('a failover after the change')
    writer.finish()
    found = int(Redis(6379, cluster.mastergate.address, PASSWORDS['clients']).command('GET', 'n'))
    assert writer.unknown == writer.refused == 0, 'unknown %d, refused %d' % (writer.unknown, writer.refused)
    assert found >= writer.written, 'lost %d' % (writer.written - found)
    tell('both passwords changed under load, with three failovers meanwhile: %d written, longest wait %d ms, none lost or refused'
         % (writer.written, writer.longest * 1000), began)


def run_inside(scenarios, folder):
    """Runs `scenarios` with a cluster that is not started yet. The caller has made namespaces for it."""
    run('mount', '-t', 'tmpfs', 'tmpfs', '/run')
    run('ip', 'link', 'set', 'lo', 'up')
    # Without an address of its own, a bridge takes that of a pod, and loses it with that pod.
    run('ip', 'link', 'add', 'pods', 'address', '02:00:00:00:00:01', 'type', 'bridge')
    run('ip', 'addr', 'add', HERE + '/16', 'dev', 'pods')
    run('ip', 'link', 'set', 'pods', 'up')
    try:
        scenarios(Cluster(folder))
    finally:
        for name in sorted(os.listdir(folder)):
            if name.endswith('.log'):
                print('--- %s' % name)
                with open(os.path.join(folder, name), errors='replace') as log:
                    # Said many times a second while a pod is gone.
                    lines = [line for line in log if 'Failed to resolve hostname' not in line]
                print(''.join(lines[-15:]), end='')
