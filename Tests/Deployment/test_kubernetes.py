"""All of k8s/ on a real Kubernetes of three nodes, while clients write: what is acknowledged stays, whatever ends.
Neither `mastergate doctor` nor `mastergate status` may warn of anything in the manifests that bring their own Redis.

    make kubernetes                 # about 40 minutes; root is needed
    make kubernetes KUBERNETES=chart # only the scenarios that are named

Each scenario gets a cluster of its own, and two run at a time. Kubernetes itself, Traefik and the manifests' version of Redis are conda-forge's.
"""
import collections, concurrent.futures, fcntl, glob, json, os, pathlib, re, shutil, tempfile, threading, time

import pytest, test_containers as containers, exhaustion, findings, image_contents, kubernetes_ingress, kubernetes_upgrade
from blocking_redis import Redis
from kubernetes_nodes import Kubernetes, install_programs, remove_groups, run, wait
from namespaces import apart
from network_policies import NetworkPolicies
from pod_logs import PodLogs

ROOT = containers.ROOT
IMAGES = {'pause': 'localhost/pause:1', 'redis': 'docker.io/library/redis:' + image_contents.redis_tag(), 'mastergate': 'docker.io/library/mastergate:0.10.0',
          'hit-counter': 'docker.io/library/hit-counter:1', 'traefik': kubernetes_ingress.IMAGE}
# The images that only some scenarios need.
NEEDED_BY = {'hit-counter': {'demonstration', 'redis_cluster', 'components'}, 'traefik': {'ingress'}}
# That of each server, in k8s/base/redis.yaml.
READINESS_DELAY_SECONDS = 35
REDIS_PODS, ALL_SERVERS = 'app.kubernetes.io/name=redis', 'app.kubernetes.io/name in (redis,sentinel)'
MASTERGATE_PODS = 'app.kubernetes.io/name=mastergate'
BEGAN = time.monotonic()


def tell(text):
    print('%6.1f s  %s' % (time.monotonic() - BEGAN, text), flush=True)


# MARK: images

def make_images(folder, scenarios, program):
    """Archives of the images that the scenarios with these names need, for containerd."""
    containers.settings()
    containers.make_bases(folder, with_swift=False)
    for name, build in {'pause': build_pause, 'redis': None, 'mastergate': lambda place: build_mastergate(place, program), 'hit-counter': build_hit_counter,
                        'traefik': kubernetes_ingress.build_image}.items():
        if name in NEEDED_BY and NEEDED_BY[name].isdisjoint(scenarios):
            continue
        place = os.path.join(folder, name)
        os.makedirs(place)
        if build:
            options = build(place)
            run('buildah', 'bud', '--network', 'host', '--format', 'docker', *options, '-t', IMAGES[name], place)
        else:
            run('podman', 'tag', containers.REDIS, IMAGES[name])
        tags = [IMAGES[name]]
        if name == 'mastergate':
            # The manifests of the last release ask for the image of their own version.
            tags.append(f"{IMAGES[name].rpartition(':')[0]}:{kubernetes_upgrade.last_version()}")
            run('podman', 'tag', *tags)
        run('podman', 'save', '--format', 'docker-archive', '-o', place + '.tar', *tags)
    tell('images are made')


def write(folder, name, text):
    with open(os.path.join(folder, name), 'w') as file:
        file.write(text)


def build_pause(folder):
    """What keeps a pod's namespaces."""
    write(folder, 'pause.c', '#include <signal.h>\n#include <sys/wait.h>\n#include <unistd.h>\nstatic void end(int n) { _exit(0); }\n'
          'static void reap(int n) { while (waitpid(-1, 0, WNOHANG) > 0); }\n'
          'int main(void) { signal(SIGTERM, end); signal(SIGCHLD, reap); for (;;) pause(); }\n')
    run('gcc', '-static', '-Os', '-o', folder + '/pause', folder + '/pause.c')
    write(folder, 'Dockerfile', 'FROM scratch\nCOPY pause /pause\nENTRYPOINT ["/pause"]\n')
    return []


def build_mastergate(folder, program):
    """The last stage of docker/Dockerfile, with the program that is there already."""
    write(folder, 'Dockerfile', image_contents.program_dockerfile(program, containers.DEBIAN, folder))
    return []


def build_hit_counter(folder):
    python = 'localhost/python:bookworm'
    write(folder, 'Python', 'FROM %s\nRUN apt-get update && apt-get install -y --no-install-recommends python3 python3-venv python3-pip ca-certificates\n'
          % containers.DEBIAN)
    run('buildah', 'bud', '--network', 'host', '-t', python, '-f', folder + '/Python', folder)
    for path in glob.glob(os.path.join(ROOT, 'k8s', 'cluster', 'hit-counter', '*')):
        if os.path.isfile(path):
            shutil.copy(path, folder)
    # PyPI may be behind a proxy that this machine trusts.
    return ['--build-arg', 'RUN_IMAGE=' + python, '-v', '/etc/ssl/certs:/etc/ssl/certs:ro']


# MARK: what is tried

class Space:
    """A namespace of the cluster with a Mastergate in it."""

    def __init__(self, name, password, authority=None):
        self.name, self.password, self.authority = name, password, authority

    def kubectl(self, *words, **options):
        return run('kubectl', '-n', self.name, *words, **options)

    def address(self, service='mastergate'):
        return self.kubectl('get', 'service', service, '-o', 'jsonpath={.spec.clusterIP}')

    def client(self, service='mastergate', timeout=60):
        return Redis(6379, self.address(service), self.password, timeout, self.authority)

    def is_served(self):
        """A Service refuses connections while none of its pods is ready."""
        try:
            return self.pods_are_ready(MASTERGATE_PODS) and isinstance(self.client().command('DBSIZE'), int)
        except OSError:
            return False

    def status(self):
        return self.kubectl('exec', 'deploy/mastergate', '--', 'mastergate', 'status')

    def master_pod(self):
        return self.status().split('\nmymaster: ')[1].split('.')[0]

    def check_findings(self, deployment='mastergate'):
        program = ['kubectl', '-n', self.name, 'exec', 'deploy/' + deployment, '--', 'mastergate']
        tell('%s/%s: %s' % (self.name, deployment, findings.check_none(program, ['--config', '/etc/mastergate/mastergate.yaml'])))

    def roll_out(self, *sets):
        for name in sets:
            wait(name + ' to be rolled out', lambda: self.is_rolled_out(name), 180 + 3 * READINESS_DELAY_SECONDS)

    def is_rolled_out(self, name):
        found = json.loads(self.kubectl('get', name, '-o', 'json'))
        wanted, status = found['spec']['replicas'], found['status']
        if found['kind'] == 'StatefulSet' and status.get('currentRevision') != status.get('updateRevision'):
            return False
        return status.get('observedGeneration') == found['metadata']['generation'] and all(
            status.get(count, 0) == wanted for count in ('replicas', 'updatedReplicas', 'readyReplicas'))

    def check_redis_version(self):
        """Asks the program that runs in each pod of the Redis image."""
        pods = [pod['metadata']['name'] for pod in json.loads(self.kubectl('get', 'pods', '-o', 'json'))['items']
                if pod['status']['phase'] == 'Running' and pod['spec']['containers'][0]['image'].startswith('redis:')]
        assert pods, 'no pod runs Redis'
        versions = {image_contents.check_redis_version(pod, self.kubectl('exec', pod, '--', '/proc/1/exe', '--version')) for pod in pods}
        tell('%d pods run Redis %s' % (len(pods), ', '.join(versions)))

    def pods_are_ready(self, label):
        text = self.kubectl('get', 'pods', '-l', label, '-o', 'json')
        return all(any(c['type'] == 'Ready' and c['status'] == 'True' for c in pod['status'].get('conditions', []))
                   and not pod['metadata'].get('deletionTimestamp') for pod in json.loads(text)['items'])


class Writers:
    """Clients that write keys of their own without a pause, and note what they are told."""

    def __init__(self, space, count=4):
        self.space, self.address, self.isEnding = space, space.address(), False
        self.run, self.written, self.told = str(time.time()), [set() for _ in range(count)], collections.Counter()
        self.longest, self.closed = 0.0, 0
        self.threads = [threading.Thread(target=self.write, args=(number,), daemon=True) for number in range(count)]
        for thread in self.threads:
            thread.start()
        time.sleep(2)

    def key(self, writer, number):
        # As many as fit into the demonstration's memory.
        return 'w:%s:%d:%d' % (self.run, writer, number)

    def write(self, writer):
        client, number = None, 0
        while not self.isEnding:
            began = time.monotonic()
            try:
                client = client or Redis(6379, self.address, self.space.password, 90, self.space.authority)
                number += 1
                reply = client.command('SET', self.key(writer, number), 'x')
            except OSError:
                client = None
                self.closed += 1
                time.sleep(0.05)
                continue
            self.longest = max(self.longest, time.monotonic() - began)
            if reply == 'OK':
                self.written[writer].add(number)
            else:
                self.told[str(reply)[:60]] += 1
            time.sleep(0.005)

    def finish(self, what, unknownMax=0, lostMax=0, closedMax=0, awaitsNames=False):
        """Waits until clients are served again, then checks that everything that was acknowledged is there.

        With `awaitsNames`, all servers have new addresses. Nobody can find them until the DNS cache has expired, which outlasts the hold.
        """
        if awaitsNames:
            wait('the servers to be found', self.space.is_served, 60)
        time.sleep(3)
        self.isEnding = True
        for thread in self.threads:
            thread.join(100)
        client, lost = self.space.client(), 0
        for writer, numbers in enumerate(self.written):
            for number in numbers:
                lost += client.command('EXISTS', self.key(writer, number)) != 1
        client.command('FLUSHALL')
        unknown = sum(count for text, count in self.told.items() if text.startswith('UNKNOWN'))
        refused = sum(self.told.values()) - unknown
        tell('%s: %d written, %d lost, %d refused, %d unknown, %d connections closed, longest wait %.1f s'
             % (what, sum(map(len, self.written)), lost, refused, unknown, self.closed, self.longest))
        refused -= sum(count for text, count in self.told.items() if awaitsNames and text.startswith('NOMASTER'))
        assert lost <= lostMax and not refused and unknown <= unknownMax and self.closed <= closedMax, dict(self.told)


def last_release(cluster, name):
    return kubernetes_upgrade.check_out(kubernetes_upgrade.LAST_RELEASE, pathlib.Path(cluster.path(name)))


def demonstration(cluster):
    space = Space('mastergate-demo', 'demo-only-clients')

    def apply(root):
        run('kubectl', 'apply', '-k', os.path.join(root, 'k8s/overlays/demo'))
        space.roll_out('statefulset/redis', 'statefulset/sentinel', 'deployment/mastergate', 'deployment/hit-counter')
        wait('all sentinels to be heard', lambda: space.status().count('agrees') == 3)

    apply(last_release(cluster, 'last-demonstration'))
    writers = Writers(space)
    apply(ROOT)
    writers.finish('the demonstration of the last release upgraded', closedMax=8)
    space.check_redis_version()
    space.check_findings()

    writers = Writers(space)
    space.kubectl('delete', 'pod', space.master_pod())
    space.roll_out('statefulset/redis')
    writers.finish('the master pod deleted')

    writers = Writers(space)
    space.kubectl('rollout', 'restart', 'statefulset/redis')
    space.roll_out('statefulset/redis')
    space.kubectl('rollout', 'restart', 'statefulset/sentinel')
    space.roll_out('statefulset/sentinel')
    writers.finish('every server and sentinel replaced in turn')

    writers = Writers(space)
    space.kubectl('rollout', 'restart', 'deployment/mastergate')
    space.roll_out('deployment/mastergate')
    time.sleep(15)
    writers.finish('both Mastergates replaced', closedMax=8)

    for label, what in ((REDIS_PODS, 'all servers'), (ALL_SERVERS, 'all servers and sentinels')):
        writers = Writers(space)
        space.kubectl('delete', 'pod', '--wait=false', '-l', label)
        time.sleep(12)
        space.roll_out('statefulset/redis', 'statefulset/sentinel')
        # Those that the last master had not answered yet. It ends its connections one by one, so a client can meet two.
        writers.finish(what + ' deleted at once', unknownMax=8, awaitsNames=True)

    start_cold(space)
    # Replaced pods must leave nothing behind, such as dead sentinels that still count.
    space.check_findings()
    fill_memory(space)
    lose_a_node(cluster, space)
    fill_volumes(cluster, space)
    run('kubectl', 'delete', 'namespace', space.name)


def start_cold(space):
    """All stop, and redis-0 loses its volume. The sentinels start before any server has a name, and later they start once more."""
    client = space.client()
    assert client.command('SET', 'kept', 'yes') == 'OK' and client.command('WAIT', 2, 20000) == 2
    space.kubectl('scale', 'statefulset/redis', 'statefulset/sentinel', '--replicas=0')
    space.kubectl('wait', '--for=delete', 'pod', '-l', ALL_SERVERS, '--timeout=120s')
    space.kubectl('delete', 'pvc', 'data-redis-0')
    # Until the DNS has forgotten the servers.
    time.sleep(30)
    for name in ('statefulset/sentinel', 'statefulset/redis'):
        space.kubectl('scale', name, '--replicas=3')
        space.roll_out(name)
    space.kubectl('rollout', 'restart', 'statefulset/sentinel')
    space.roll_out('statefulset/sentinel')
    wait('all sentinels to be heard', lambda: space.status().count('agrees') == 3)
    wait('clients to be served', space.is_served)
    assert space.client().command('GET', 'kept') == 'yes', 'the data is gone'
    tell('a cold start with the sentinels first and a lost volume: the data is there')


def fill_memory(space):
    """Whoever finds no memory is refused, before the kernel ends a server, and before it ends the next one."""
    client = space.client()
    written = exhaustion.write_until_memory_is_full(client)
    for number in range(3):
        space.kubectl('delete', 'pod', 'redis-%d' % number)
        space.roll_out('statefulset/redis')
        wait('its data', lambda: space.pods_are_ready(REDIS_PODS))
    exhaustion.check_large_values(client, written)
    pods = json.loads(space.kubectl('get', 'pods', '-l', REDIS_PODS, '-o', 'json'))['items']
    assert not any(status['restartCount'] for pod in pods for status in pod['status']['containerStatuses']), 'a server was ended'
    client.command('FLUSHALL')
    tell('full memory: %d values of 1 MB taken, the next refused with OOM, all there after each server was replaced' % written)


def lose_a_node(cluster, space):
    name = space.kubectl('get', 'pod', space.master_pod(), '-o', 'jsonpath={.spec.nodeName}')
    lost = next(node for node in cluster.nodes if node.name == name)
    cluster.reach_services_by(next(node for node in cluster.nodes if node is not lost))
    writers = Writers(space)
    lost.lose_power()
    time.sleep(30)
    lost.come_back()
    wait('the node to be back', lambda: run('kubectl', 'get', 'nodes').count(' Ready ') == len(cluster.nodes))
    wait('its pods to be back', lambda: space.pods_are_ready(ALL_SERVERS))
    # Replication does not wait: the last milliseconds before the loss may be gone. Clients of a Mastergate that is gone have to notice.
    writers.finish('the node of the master lost its power', unknownMax=12, lostMax=20, closedMax=8)


def fill_volumes(cluster, space):
    """Whoever finds no room says so, forgets nothing, and goes on once there is room."""
    space.kubectl('scale', 'statefulset/redis', '--replicas=0')
    space.kubectl('wait', '--for=delete', 'pod', '-l', REDIS_PODS, '--timeout=90s')
    volumes = []
    for number in range(3):
        name = space.kubectl('get', 'pvc', 'data-redis-%d' % number, '-o', 'jsonpath={.spec.volumeName}')
        place = cluster.path('volumes/' + name.split('-')[1])
        disk, kept = cluster.path('disk%d' % number), cluster.path('kept%d' % number)
        run('truncate', '-s', '150M', disk)
        run('mkfs.ext4', '-q', '-m0', disk)
        shutil.move(place, kept)
        os.mkdir(place)
        run('mount', '-o', 'loop', disk, place)
        run('cp', '-a', kept + '/.', place)
        volumes.append(place)
    space.kubectl('scale', 'statefulset/redis', '--replicas=3')
    space.roll_out('statefulset/redis')

    tell(exhaustion.write_while_volumes_are_full(space.client(timeout=90), volumes))


def components(cluster):
    """The demonstration with each component that needs no other image, TLS among them."""
    folder = cluster.path('manifests')
    overlay = shutil.copytree(os.path.join(ROOT, 'k8s'), folder) + '/overlays/demo'
    for name in ('kustomization.yaml', 'namespace.yaml'):
        with open(os.path.join(overlay, name)) as file:
            text = file.read().replace('mastergate-demo', 'components')
        write(overlay, name, re.sub(r'# (- .*/(load-balancer|sentinel-port|replicas|backup|hit-counter-outside|tls))$', r'\1', text, flags=re.M))
    certificate, key = folder + '/tls.crt', folder + '/tls.key'
    run('openssl', 'req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', '/CN=redis', '-keyout', key, '-out', certificate,
        '-addext', 'subjectAltName=DNS:redis,DNS:sentinel,DNS:mastergate,DNS:mastergate-replicas,DNS:localhost')
    space = Space('components', 'demo-only-clients', certificate)
    run('kubectl', 'apply', '-k', overlay)
    space.kubectl('create', 'secret', 'generic', 'redis-tls', '--from-file', certificate, '--from-file', key, '--from-file', 'ca.crt=' + certificate)
    space.roll_out('statefulset/redis', 'statefulset/sentinel', 'deployment/mastergate', 'deployment/mastergate-replicas', 'deployment/hit-counter')
    wait('all sentinels to be heard', lambda: space.status().count('agrees') == 3)
    space.check_redis_version()
    space.check_findings()
    space.check_findings('mastergate-replicas')

    client, reader = space.client(), space.client('mastergate-replicas')
    assert client.command('SET', 'kept', 'yes') == 'OK'
    wait('a replica to answer', lambda: reader.command('GET', 'kept') == 'yes')
    assert 'NOPERM' in str(reader.command('SET', 'kept', 'no'))
    sentinel = Redis(26379, space.address('mastergate-sentinel'), authority=certificate)
    assert sentinel.command('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster') == ['mastergate.components', '6379']
    for job in ('backup', 'restore'):
        space.kubectl('create', 'job', '--from=cronjob/' + job, job)
        space.kubectl('wait', '--for=condition=complete', 'job/' + job, '--timeout=90s')
        assert client.command('GET', 'kept') == 'yes'
        client.command('FLUSHALL')
    tell('TLS on every leg: the Sentinel port, reads from replicas, a backup and the way back')

    writers = Writers(space)
    space.kubectl('patch', 'secret', 'redis-password', '-p', json.dumps({'stringData': {'redis': 'changed'}}))
    space.kubectl('rollout', 'restart', 'statefulset/redis')
    space.roll_out('statefulset/redis')
    writers.finish('the password of Redis changed, and every server replaced at once after it')
    run('kubectl', 'delete', 'namespace', space.name)


def redis_cluster(cluster):
    space = Space('redis-cluster', 'demo-only-clients')
    run('kubectl', 'apply', '-k', os.path.join(ROOT, 'k8s/cluster'))
    space.kubectl('wait', '--for=condition=complete', 'job/create-cluster', '--timeout=200s')
    space.roll_out('deployment/mastergate', 'deployment/hit-counter')
    space.check_redis_version()
    space.check_findings()
    writers = Writers(space)
    space.kubectl('rollout', 'restart', 'statefulset/redis-cluster')
    space.roll_out('statefulset/redis-cluster')
    writers.finish('every node of a Redis Cluster replaced in turn')
    writers = Writers(space)
    space.kubectl('delete', 'pod', '--wait=false', '-l', 'app.kubernetes.io/name=redis-cluster')
    time.sleep(15)
    space.roll_out('statefulset/redis-cluster')
    writers.finish('a Redis Cluster whose six pods got new addresses at once', unknownMax=12, awaitsNames=True)
    assert 'redis-cluster:' not in space.status(), 'a name of all nodes is none of them: ' + space.status()
    space.check_findings()
    run('kubectl', 'delete', 'namespace', space.name)


def chart(cluster):
    place, options = os.path.join(ROOT, 'k8s/helm/mastergate'), ['-n', 'chart', '--set', 'redis.enabled=true,sentinelPort.enabled=true']
    earlier = str(last_release(cluster, 'last-chart') / 'k8s/helm/mastergate')
    run('helm', 'install', 'mastergate', earlier, '--create-namespace', '--wait', '--timeout', '180s', *options)
    password = run('kubectl', '-n', 'chart', 'get', 'secret', 'mastergate-passwords', '-o', 'go-template={{index .data "clients" | base64decode}}')
    space = Space('chart', password)
    writers = Writers(space)
    run('helm', 'upgrade', 'mastergate', place, '--wait', '--timeout', '280s', *options)
    space.roll_out('statefulset/mastergate-redis', 'statefulset/mastergate-sentinel')
    writers.finish('the chart of the last release upgraded', closedMax=8)

    assert space.client().command('SET', 'kept', 'yes') == 'OK'
    run('helm', '-n', 'chart', 'uninstall', 'mastergate', '--wait')
    space.kubectl('wait', '--for=delete', 'pod', '--all', '--timeout=120s')
    run('helm', 'install', 'mastergate', place, '--wait', '--timeout', '180s', *options)
    wait('clients to be served', space.is_served)
    assert space.client().command('GET', 'kept') == 'yes'
    tell('the chart installed over kept volumes: the data and the password are as before')
    run('helm', '-n', 'chart', 'test', 'mastergate')
    wait('all sentinels to be heard', lambda: space.status().count('agrees') == 3)
    space.check_redis_version()
    space.check_findings()
    assert Redis(26379, space.address()).command('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster') == ['mastergate.chart', '6379']
    writers = Writers(space)
    run('helm', 'upgrade', 'mastergate', place, '--wait', '--timeout', '280s', '--set', 'redis.resources.limits.memory=1Gi', *options)
    space.roll_out('statefulset/mastergate-redis')
    writers.finish('the chart installed, tested and upgraded')
    run('kubectl', 'delete', 'namespace', space.name)


def slow_failover(cluster):
    """The sentinels have Redis's default timeout. A client that connects each second is never refused, although the master is away for longer."""
    run('helm', 'install', 'mastergate', os.path.join(ROOT, 'k8s/helm/mastergate'), '--create-namespace', '--wait', '--timeout', '180s',
        '-n', 'slow', '--set', 'redis.enabled=true,redis.downAfter=30000')
    password = run('kubectl', '-n', 'slow', 'get', 'secret', 'mastergate-passwords', '-o', 'go-template={{index .data "clients" | base64decode}}')
    space = Space('slow', password)
    wait('all sentinels to be heard', lambda: space.status().count('agrees') == 3)
    address, master = space.address(), space.master_pod()

    def visit():
        began = time.monotonic()
        try:
            return Redis(6379, address, password, 90).command('SET', 'visited', 'yes'), time.monotonic() - began
        except OSError as error:
            return repr(error), 0

    # The pod must not come back before the sentinels have replaced it.
    run('kubectl', 'cordon', *(node.name for node in cluster.nodes))
    space.kubectl('delete', 'pod', master, '--force', '--grace-period=0')
    # A write that is on its way when the master dies has an unknown outcome.
    wait('the loss of the master', lambda: 'mastergate: ready' not in space.status())
    with concurrent.futures.ThreadPoolExecutor(45) as threads:
        visits = []
        for _ in range(45):
            visits.append(threads.submit(visit))
            time.sleep(1)
    replies, longest = collections.Counter(str(each.result()[0]) for each in visits), max(each.result()[1] for each in visits)
    tell('a new connection each second through a failover: %s, longest wait %.1f s' % (dict(replies), longest))
    assert set(replies) == {'OK'} and longest > 20 and space.master_pod() != master
    run('kubectl', 'delete', 'namespace', space.name, '--wait=false')


DOCUMENTS = '''
apiVersion: v1
kind: Secret
metadata: {name: redis-service-secret}
stringData: {password: server, token: clients}
---
apiVersion: redis.aeraki.io/v1alpha1
kind: RedisDestination
metadata: {name: redis-single}
spec:
  host: redis-single.redis.svc.cluster.local
  trafficPolicy: {connectionPool: {redis: {auth: {secret: {name: redis-service-secret, passwordField: password}}}}}
---
apiVersion: redis.aeraki.io/v1alpha1
kind: RedisService
metadata: {name: redis-single}
spec:
  host: [redis-single.redis.svc.cluster.local]
  settings: {auth: {secret: {name: redis-service-secret, passwordField: token}}}
  redis:
    - match: {key: {prefix: two}}
      route: {host: redis-two.redis.svc.cluster.local}
    - route: {host: redis-single.redis.svc.cluster.local}
'''
SERVER = '''
apiVersion: v1
kind: Pod
metadata: {name: %(name)s, labels: {app: %(name)s}}
spec: {containers: [{name: redis, image: "%(image)s", command: [redis-server, --protected-mode, "no", --requirepass, "%(password)s"]}]}
---
apiVersion: v1
kind: Service
metadata: {name: %(name)s}
spec: {selector: {app: %(name)s}, ports: [{name: tcp-redis, port: 6379}]}
---'''


def rules(cluster):
    space = Space('redis', 'clients')
    run('kubectl', 'create', 'namespace', space.name)
    run('kubectl', 'apply', '-k', os.path.join(ROOT, 'k8s/rules'))
    servers = ''.join(SERVER % {'name': name, 'password': password, 'image': IMAGES['redis']}
                      for name, password in (('redis-single', 'server'), ('redis-two', '')))
    space.kubectl('apply', '-f', '-', input=servers + DOCUMENTS)
    space.roll_out('deployment/mastergate')
    accepted = ['get', 'redisservices,redisdestinations', '-o', 'jsonpath={.items[*].status.conditions[0].status}']
    wait('both documents to be in force', lambda: space.kubectl(*accepted) == 'True True')
    wait('every route to work', lambda: space.client().command('MSET', 'one', 1, 'two:1', 2) == 'OK')
    assert space.kubectl('exec', 'redis-two', '--', 'redis-cli', 'KEYS', '*').split() == ['two:1']
    status = space.status()
    assert 'mastergate: ready\n' in status and 'mastergate.redis' not in status, status
    tell('RedisService and RedisDestination followed at the API server; what is no Redis is left alone')
    run('kubectl', 'delete', 'namespace', space.name)


def production_upgrade(cluster):
    kubernetes_upgrade.upgrade(cluster, IMAGES['mastergate'], Space(kubernetes_upgrade.NAMESPACE, kubernetes_upgrade.PASSWORD), Writers, tell)


def ingress(cluster):
    kubernetes_ingress.check(cluster, IMAGES, Space, tell)


@pytest.fixture(scope='module')
def images(request, program):
    os.makedirs(containers.PLACE, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix='mastergate-images-') as folder:
        # The workers share the programs, and podman's storage.
        with open(os.path.join(containers.PLACE, 'lock'), 'w') as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            install_programs()
            make_images(folder, [item.callspec.id for item in request.session.items if item.module is request.module], str(program))
        yield glob.glob(folder + '/*.tar')


def play(scenario, images, folder):
    run('mount', '-t', 'tmpfs', 'tmpfs', '/run')
    cluster = Kubernetes(os.path.join(folder, 'cluster'))
    cluster.start(images)
    policies = NetworkPolicies(cluster)
    policies.start()
    logs = PodLogs(cluster.nodes, cluster.path('pod-logs'))
    logs.start()
    tell('three nodes are ready')
    try:
        scenario(cluster)
        assert policies.is_alive() and policies.inForce, 'the network policies were not enforced'
    except AssertionError:
        print(run('kubectl', 'get', 'pods', '-A', '-o', 'wide'))
        for name in run('kubectl', 'get', 'namespaces', '-o', 'jsonpath={.items[*].metadata.name}').split():
            print('--- %s\n%s' % (name, logs.last(name, 400)))
        raise


# In this order, two workers end at about the same time.
@pytest.mark.parametrize('scenario', [demonstration, rules, production_upgrade, chart, components, redis_cluster, slow_failover, ingress])
def test_scenario(scenario, images, request):
    request.addfinalizer(remove_groups)
    # The path of a socket must be short.
    with tempfile.TemporaryDirectory(prefix='mastergate-kubernetes-', ignore_cleanup_errors=True) as folder:
        apart(lambda: play(scenario, images, folder))
