"""The Kubernetes start scripts with TLS on every leg (k8s/components/tls), in pods as in pods.py.

Servers, sentinels and Mastergate speak TLS alone. The certificate is renewed while clients write, the master is moved and lost, and a
backup is made and restored.
"""
import os, ssl, subprocess, time

import blocking_redis
import pods

FOLDER = None
NAMES = ','.join('DNS:' + name for name in ('redis', 'sentinel', 'mastergate', 'mastergate-replicas', 'localhost'))


class Redis(blocking_redis.Redis):
    """The same client with TLS."""

    def __init__(self, port, host='127.0.0.1', password=None, timeout=30.0):
        super().__init__(port, host, password, timeout, os.path.join(FOLDER, 'ca.crt'))


class Mastergate(pods.Mastergate):
    def restart(self, **environment):
        learn_at_first(self)
        variables = pods.environment_of(os.path.join(pods.COMPONENTS, 'tls', 'mastergate.yaml'))
        folder = os.path.dirname(self.secret('tls.crt'))
        super().restart(**{name: value.replace('/run/secrets/mastergate', folder) for name, value in variables.items()}, **environment)


def with_tls(restart):
    def changed(self, **environment):
        learn_at_first(self)
        restart(self, TLS_DIR=os.path.dirname(self.secret('tls.crt')), **environment)
    return changed


def openssl(*words):
    subprocess.run(('openssl', 'req', '-x509', '-newkey', 'rsa:2048', '-nodes') + words, check=True, cwd=FOLDER, stderr=subprocess.DEVNULL)


def renew():
    """A new certificate of the same CA."""
    openssl('-CA', 'ca.crt', '-CAkey', 'ca.key', '-days', '30', '-subj', '/CN=redis', '-addext', 'subjectAltName=' + NAMES,
            '-addext', 'basicConstraints=critical,CA:FALSE', '-keyout', 'tls.key', '-out', 'tls.crt')


def learn(pod):
    """Puts the present certificate into the pod's files, as the kubelet does."""
    for name in ('tls.crt', 'tls.key', 'ca.crt'):
        with open(os.path.join(FOLDER, name)) as file:
            pod.cluster.write(os.path.join('secrets', pod.name, name), file.read())


def learn_at_first(pod):
    if not os.path.exists(pod.secret('tls.crt')):
        learn(pod)


def served(pod):
    port = 26379 if pod.service == 'sentinel' else 6379
    return ssl.DER_cert_to_PEM_cert(Redis(port, pod.address).socket.getpeercert(True))


def scenarios(cluster):
    global FOLDER
    FOLDER = cluster.folder
    openssl('-days', '30', '-subj', '/CN=ca', '-keyout', 'ca.key', '-out', 'ca.crt')
    renew()
    began = time.monotonic()
    everybody = cluster.servers + cluster.sentinels + [cluster.mastergate]
    for pod in everybody:
        pod.start()
        # Its Secret comes later than the pod.
        if pod is cluster.servers[1]:
            os.remove(pod.secret('tls.key'))
    time.sleep(3)
    learn(cluster.servers[1])
    master = cluster.await_settled('the first start')
    pods.check_probes(cluster)
    assert all(pod.ask('CONFIG', 'GET', 'port') == ['port', '0'] for pod in cluster.servers)
    client = Redis(6379, cluster.mastergate.address, pods.PASSWORDS['clients'])
    assert client.command('SET', 'kept', 'yes') == 'OK'
    pods.tell('first start with TLS alone, every probe says yes', began)

    writer = pods.Writer(cluster.mastergate.address)
    renew()
    for pod in everybody:
        learn(pod)
    with open(os.path.join(FOLDER, 'tls.crt')) as file:
        wanted = file.read().strip()
    pods.wait('the new certificate', lambda: all(served(pod).strip() == wanted for pod in cluster.servers + [cluster.mastergate]))
    ended = []

    def all_have_it():
        for sentinel in cluster.sentinels:
            # As the kubelet does with a container that has ended.
            if sentinel.process.poll() is not None:
                ended.append(sentinel.name)
                sentinel.restart()
        return all(served(sentinel).strip() == wanted for sentinel in cluster.sentinels)

    pods.wait('the new certificate of the sentinels', all_have_it, 90)
    assert sorted(ended) == [sentinel.name for sentinel in cluster.sentinels], ended
    cluster.await_settled('the new certificate')
    master.stop()
    master.start()
    cluster.await_settled('a failover')
    writer.finish()
    assert writer.unknown == writer.refused == 0
    pods.tell('the certificate renewed under load, then a failover: %d written, longest wait %d ms, none failed'
              % (writer.written, writer.longest * 1000), began)

    pods.read_replicas(cluster, began)
    pods.back_up_and_restore(cluster, began)


def test_tls_on_every_leg(among_pods, monkeypatch):
    monkeypatch.setattr(pods, 'Redis', Redis)
    monkeypatch.setattr(pods, 'Mastergate', Mastergate)
    for kind in (pods.Pod, pods.Job):
        monkeypatch.setattr(kind, 'restart', with_tls(kind.restart))
    among_pods(scenarios)
