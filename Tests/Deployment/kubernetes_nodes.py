"""A real Kubernetes of several nodes on one machine, for the tests beside this file.

etcd, the API server, its controllers, the scheduler and the DNS run beside the caller, who has made namespaces of its own for network,
processes and mounts. Each node has one more for its network, with containerd, a kubelet and kube-proxy. All of it ends with the caller.

The programs are conda-forge's, which `micromamba` puts into PROGRAMS, and Debian's containerd, runc, nftables and conntrack.
"""
import json, os, shutil, signal, subprocess, time

from waiting import waiter

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROGRAMS = os.path.join(ROOT, '.build', 'kubernetes')
PACKAGES = ['kubernetes-server', 'kubernetes-node', 'kubernetes-client', 'kubernetes-helm', 'etcd', 'coredns', 'cni-plugins']
CONTROL = '10.88.0.1'
SERVICES, CGROUPS = '10.96.0.0/16', '/sys/fs/cgroup'
# Clusters that run side by side share the machine's control groups.
GROUP_PREFIX = 'mastergate-%s-' % os.environ.get('PYTEST_XDIST_WORKER', 'alone')


def run(*words, **options):
    result = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)
    if result.returncode:
        raise AssertionError('%s ended with %d:\n%s' % (' '.join(words[:8]), result.returncode, result.stdout[-3000:]))
    return result.stdout


wait = waiter(90)


def install_programs():
    if not os.path.exists(os.path.join(PROGRAMS, 'bin', 'kubelet')):
        run('micromamba', 'create', '-y', '-q', '-p', PROGRAMS, '-c', 'conda-forge', *PACKAGES)
    os.environ['PATH'] += ':' + os.path.join(PROGRAMS, 'bin')


def remove_groups():
    for folder, _, _ in os.walk(CGROUPS, topdown=False):
        if '/' + GROUP_PREFIX in folder:
            os.rmdir(folder)


class Node:
    """One machine of the cluster."""

    def __init__(self, cluster, number):
        self.cluster, self.name = cluster, 'node%d' % number
        self.network, self.address, self.pods = 'kubernetes-' + self.name, '10.88.0.%d' % (10 + number), '10.244.%d.0/24' % number
        self.folder = os.path.join(cluster.folder, self.name)
        self.runtime, self.cgroup = self.folder + '/containerd.sock', GROUP_PREFIX + self.name
        self.processes = []
        os.makedirs(self.folder + '/cni')
        self.write('cni/pods.conflist', json.dumps({'cniVersion': '0.4.0', 'name': 'pods', 'plugins': [
            {'type': 'bridge', 'bridge': 'pods', 'isGateway': True, 'hairpinMode': True,
             'ipam': {'type': 'host-local', 'dataDir': self.folder + '/addresses', 'ranges': [[{'subnet': self.pods}]], 'routes': [{'dst': '0.0.0.0/0'}]}},
            {'type': 'portmap', 'capabilities': {'portMappings': True}}]}))
        # Not everybody who is root may lower what the kernel kills first.
        self.write('containerd.toml', '\n'.join((
            'version = 2', 'root = "%s/images"' % self.folder, 'state = "%s/state"' % self.folder, '[grpc]', 'address = "%s"' % self.runtime,
            '[plugins."io.containerd.grpc.v1.cri"]', 'sandbox_image = "localhost/pause:1"', 'restrict_oom_score_adj = true',
            '[plugins."io.containerd.grpc.v1.cri".cni]', 'bin_dir = "%s/lib/cni"' % PROGRAMS, 'conf_dir = "%s/cni"' % self.folder,
            '[plugins."io.containerd.internal.v1.opt"]', 'path = "%s/opt"' % self.folder, '')))
        self.write('resolv.conf', '')
        room = {name: '1%' for name in ('nodefs.available', 'imagefs.available')}
        self.write('kubelet.json', json.dumps({
            'apiVersion': 'kubelet.config.k8s.io/v1beta1', 'kind': 'KubeletConfiguration', 'address': self.address,
            'authentication': {'x509': {'clientCAFile': cluster.path('pki/ca.crt')}, 'anonymous': {'enabled': False}, 'webhook': {'enabled': True}},
            'cgroupDriver': 'cgroupfs', 'cgroupRoot': '/' + self.cgroup, 'failSwapOn': False, 'failCgroupV1': False, 'clusterDNS': [CONTROL],
            'clusterDomain': 'cluster.local', 'resolvConf': self.folder + '/resolv.conf', 'containerRuntimeEndpoint': 'unix://' + self.runtime,
            'evictionHard': dict(room, **{'memory.available': '50Mi'}), 'nodeStatusUpdateFrequency': '5s', 'imageGCHighThresholdPercent': 100,
            'podLogsDir': self.folder + '/logs', 'volumePluginDir': self.folder + '/plugins'}))
        self.write('proxy.json', json.dumps({
            'apiVersion': 'kubeproxy.config.k8s.io/v1alpha1', 'kind': 'KubeProxyConfiguration', 'mode': 'nftables', 'hostnameOverride': self.name,
            'clusterCIDR': '10.244.0.0/16', 'bindAddress': self.address, 'clientConnection': {'kubeconfig': cluster.path('admin.conf')},
            'conntrack': {'maxPerCore': 0, 'min': 0, 'tcpEstablishedTimeout': '0s', 'tcpCloseWaitTimeout': '0s'}}))

    def write(self, name, text):
        with open(os.path.join(self.folder, name), 'w') as file:
            file.write(text)

    def make_network(self):
        run('ip', 'netns', 'add', self.network)
        run('ip', 'link', 'add', self.name, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', self.network)
        run('ip', 'link', 'set', self.name, 'master', 'nodes', 'up')
        run('ip', '-n', self.network, 'addr', 'add', self.address + '/24', 'dev', 'eth0')
        for device in ('eth0', 'lo'):
            run('ip', '-n', self.network, 'link', 'set', device, 'up')
        run('ip', '-n', self.network, 'route', 'add', 'default', 'via', CONTROL)
        run('ip', 'route', 'add', self.pods, 'via', self.address)
        self.inside('sysctl', '-q', '-w', 'net.ipv4.ip_forward=1', 'net.bridge.bridge-nf-call-iptables=1')

    def make_cgroups(self):
        for name in os.listdir(CGROUPS):
            place = os.path.join(CGROUPS, name)
            if not os.path.exists(place + '/cgroup.procs'):
                continue
            os.makedirs(os.path.join(place, self.cgroup), exist_ok=True)
            if name == 'cpuset':
                for file in ('cpuset.cpus', 'cpuset.mems'):
                    shutil.copyfile(os.path.join(place, file), os.path.join(place, self.cgroup, file))

    def inside(self, *words):
        return run('nsenter', '--net=/run/netns/' + self.network, *words)

    def start_runtime(self):
        self.spawn('containerd', '--config', self.folder + '/containerd.toml')
        wait('containerd of ' + self.name, lambda: subprocess.run(['ctr', '-a', self.runtime, 'version'], capture_output=True).returncode == 0)

    def load(self, archive):
        run('ctr', '-a', self.runtime, '-n', 'k8s.io', 'images', 'import', archive)

    def join(self):
        self.spawn('kubelet', '--config', self.folder + '/kubelet.json', '--kubeconfig', self.folder + '/kubelet.conf', '--hostname-override', self.name,
                   '--root-dir', self.folder + '/kubelet', '--node-ip', self.address, '--cert-dir', self.folder + '/certificates')
        self.spawn('kube-proxy', '--config', self.folder + '/proxy.json')

    def spawn(self, *words):
        self.processes.append(self.cluster.spawn(self.name + '/' + words[0], 'nsenter', '--net=/run/netns/' + self.network, *words))

    def lose_power(self):
        """All that runs there ends at once, and nobody hears a word of it."""
        run('ip', 'link', 'set', self.name, 'down')
        self.end()

    def come_back(self):
        run('ip', 'link', 'set', self.name, 'up')
        self.start_runtime()
        self.join()

    def end(self):
        for process in self.processes:
            process.kill()
            process.wait()
        self.processes = []
        for _ in range(100):
            left = self.containers_processes()
            for number in left:
                try:
                    os.kill(number, signal.SIGKILL)
                except ProcessLookupError:
                    pass
            if not left:
                break
            time.sleep(0.1)
        with open('/proc/mounts') as file:
            places = [line.split()[1] for line in file if self.folder + '/' in line]
        for place in reversed(places):
            subprocess.run(['umount', '-l', place], capture_output=True)

    def containers_processes(self):
        """The processes in containers, and those that look after them."""
        found = set()
        for folder, _, files in os.walk(os.path.join(CGROUPS, 'pids', self.cgroup)):
            if 'cgroup.procs' in files:
                with open(os.path.join(folder, 'cgroup.procs')) as file:
                    found.update(map(int, file.read().split()))
        shims = subprocess.run(['pgrep', '-f', 'containerd-shim.* ' + self.runtime], capture_output=True, text=True).stdout
        return found.union(map(int, shims.split()))


class Kubernetes:
    """The cluster. Its network is that of the process, which has to be one of its own."""

    def __init__(self, folder, nodes=3):
        self.folder, self.processes = folder, []
        os.environ['KUBECONFIG'] = self.path('admin.conf')
        # Over a WebSocket, `kubectl exec` now and then adds a complaint of its own to the command's output.
        os.environ['KUBECTL_REMOTE_COMMAND_WEBSOCKETS'] = 'false'
        self.nodes = [Node(self, number) for number in range(1, nodes + 1)]

    def path(self, name):
        return os.path.join(self.folder, name)

    def write(self, name, text):
        with open(self.path(name), 'w') as file:
            file.write(text)

    def spawn(self, log, *words):
        with open(self.path(log + '.log'), 'ab') as out:
            return subprocess.Popen(words, stdout=out, stderr=out, stdin=subprocess.DEVNULL, cwd=self.folder, start_new_session=True)

    def control(self, *words):
        self.processes.append(self.spawn(words[0], *words))

    def start(self, archives):
        """Starts everything, with the images in `archives` on every node."""
        for words in (['link', 'set', 'lo', 'up'], ['link', 'add', 'nodes', 'type', 'bridge'], ['addr', 'add', CONTROL + '/24', 'dev', 'nodes'],
                      ['link', 'set', 'nodes', 'up']):
            run('ip', *words)
        run('sysctl', '-q', '-w', 'net.ipv4.ip_forward=1')
        self.make_certificates()
        self.start_control()
        for node in self.nodes:
            node.make_network()
            node.make_cgroups()
            node.start_runtime()
            for archive in archives:
                node.load(archive)
            node.join()
        self.reach_services_by(self.nodes[0])
        wait('all nodes to be ready', lambda: run('kubectl', 'get', 'nodes').count(' Ready ') == len(self.nodes))
        self.make_volumes(40)

    def reach_services_by(self, node):
        run('ip', 'route', 'replace', SERVICES, 'via', node.address)

    def make_certificates(self):
        document = '\n---\n'.join((
            'apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\nlocalAPIEndpoint: {advertiseAddress: %s}\nnodeRegistration: {name: %%s}' % CONTROL,
            'apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nkubernetesVersion: %s\ncertificatesDir: %s\ncontrolPlaneEndpoint: %s:6443\n'
            'networking: {serviceSubnet: %s, podSubnet: 10.244.0.0/16}' % (run('kubelet', '--version').split()[-1], self.path('pki'), CONTROL, SERVICES)))
        self.write('kubeadm.yaml', document % 'control')
        run('kubeadm', 'init', 'phase', 'certs', 'all', '--config', self.path('kubeadm.yaml'))
        for name in ('super-admin', 'controller-manager', 'scheduler'):
            run('kubeadm', 'init', 'phase', 'kubeconfig', name, '--config', self.path('kubeadm.yaml'), '--kubeconfig-dir', self.folder)
        os.rename(self.path('super-admin.conf'), self.path('admin.conf'))
        for node in self.nodes:
            node.write('kubeadm.yaml', document % node.name)
            run('kubeadm', 'init', 'phase', 'kubeconfig', 'kubelet', '--config', node.folder + '/kubeadm.yaml', '--kubeconfig-dir', node.folder)

    def start_control(self):
        keys = self.path('pki/')
        self.control('etcd', '--data-dir', self.path('etcd'), '--unsafe-no-fsync', '--log-level', 'error')
        self.control('kube-apiserver', '--etcd-servers', 'http://127.0.0.1:2379', '--advertise-address', CONTROL, '--authorization-mode', 'Node,RBAC',
                     '--client-ca-file', keys + 'ca.crt', '--tls-cert-file', keys + 'apiserver.crt', '--tls-private-key-file', keys + 'apiserver.key',
                     '--kubelet-client-certificate', keys + 'apiserver-kubelet-client.crt', '--kubelet-client-key', keys + 'apiserver-kubelet-client.key',
                     '--kubelet-preferred-address-types', 'InternalIP', '--service-account-issuer', 'https://kubernetes.default.svc.cluster.local',
                     '--service-account-key-file', keys + 'sa.pub', '--service-account-signing-key-file', keys + 'sa.key', '--service-cluster-ip-range', SERVICES)
        wait('the API server', lambda: subprocess.run(['kubectl', 'get', '--raw', '/readyz'], capture_output=True).returncode == 0)
        # What kubeadm's later phases would do: the API server may ask the kubelets.
        run('kubectl', 'create', 'clusterrolebinding', 'kubelets', '--clusterrole=cluster-admin', '--group=kubeadm:cluster-admins')
        self.control('kube-controller-manager', '--kubeconfig', self.path('controller-manager.conf'), '--service-account-private-key-file', keys + 'sa.key',
                     '--root-ca-file', keys + 'ca.crt', '--use-service-account-credentials=true', '--leader-elect=false', '--node-monitor-grace-period', '20s')
        self.control('kube-scheduler', '--kubeconfig', self.path('scheduler.conf'), '--leader-elect=false')
        self.write('Corefile', 'cluster.local {\n errors\n cache 30\n kubernetes cluster.local {\n  kubeconfig %s\n  ttl 30\n }\n}\n. {\n template ANY ANY {\n  rcode NXDOMAIN\n }\n}\n'
                   % self.path('admin.conf'))
        self.control('coredns', '-conf', self.path('Corefile'))

    def make_volumes(self, count):
        """Volumes of a default class, which any node can mount, as those of a cloud are."""
        items = [{'apiVersion': 'storage.k8s.io/v1', 'kind': 'StorageClass', 'provisioner': 'kubernetes.io/no-provisioner',
                  'metadata': {'name': 'standard', 'annotations': {'storageclass.kubernetes.io/is-default-class': 'true'}}}]
        anywhere = {'required': {'nodeSelectorTerms': [{'matchExpressions': [{'key': 'kubernetes.io/hostname', 'operator': 'Exists'}]}]}}
        for number in range(count):
            os.makedirs(self.path('volumes/%d' % number))
            items.append({'apiVersion': 'v1', 'kind': 'PersistentVolume', 'metadata': {'name': 'volume-%d' % number}, 'spec': {
                'capacity': {'storage': '8Gi'}, 'accessModes': ['ReadWriteOnce'], 'storageClassName': 'standard', 'nodeAffinity': anywhere,
                'local': {'path': self.path('volumes/%d' % number)}}})
        run('kubectl', 'apply', '-f', '-', input=json.dumps({'apiVersion': 'v1', 'kind': 'List', 'items': items}))
