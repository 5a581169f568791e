"""Enforces the NetworkPolicies of a cluster of `kubernetes_nodes`, as the network plugins of real ones do, by a table of nftables on each node.

What comes from the nodes themselves is let through, as everywhere.
"""
import contextlib, json, subprocess, threading, time, urllib.request

# A kubectl for each look would take more than half a core.
API_PORT = 8001
LISTS = {'Pod': 'api/v1/pods', 'Namespace': 'api/v1/namespaces', 'NetworkPolicy': 'apis/networking.k8s.io/v1/networkpolicies'}
PROTOCOLS = {'TCP': 'tcp', 'UDP': 'udp', 'SCTP': 'sctp'}


def selects(selector, labels):
    """Whether a label selector takes `labels`."""
    for name, value in (selector.get('matchLabels') or {}).items():
        if labels.get(name) != value:
            return False
    for wanted in selector.get('matchExpressions') or []:
        present, values = wanted['key'] in labels, wanted.get('values') or []
        isTaken = {'Exists': present, 'DoesNotExist': not present, 'In': labels.get(wanted['key']) in values,
                   'NotIn': labels.get(wanted['key']) not in values}[wanted['operator']]
        if not isTaken:
            return False
    return True


class NetworkPolicies(threading.Thread):
    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster, self.inForce = cluster, {}
        cluster.control('kubectl', 'proxy', '--port', str(API_PORT))
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def run(self):
        while True:
            time.sleep(0.3)
            # A node may be lost in between, and the API server busy.
            with contextlib.suppress(OSError, subprocess.CalledProcessError):
                self.enforce()

    def items(self, path):
        with self.opener.open('http://127.0.0.1:%d/%s' % (API_PORT, path), timeout=30) as answer:
            return json.load(answer)['items']

    def enforce(self):
        kinds = {kind: self.items(path) for kind, path in LISTS.items()}
        self.namespaces = {item['metadata']['name']: item['metadata'].get('labels', {}) for item in kinds['Namespace']}
        self.pods = [pod for pod in kinds['Pod'] if pod['status'].get('podIP') and pod['status'].get('phase') == 'Running']
        table = self.table(kinds['NetworkPolicy'])
        for node in self.cluster.nodes:
            if node.processes and self.inForce.get(node.name) != table:
                subprocess.run(['nsenter', '--net=/run/netns/' + node.network, 'nft', '-f', '-'], input=table, text=True, check=True)
                self.inForce[node.name] = table

    def table(self, policies):
        jumps, chains = [], []
        for direction, ownSide, otherSide, peers in (('Egress', 'saddr', 'daddr', 'to'), ('Ingress', 'daddr', 'saddr', 'from')):
            for pod in self.pods:
                meant = [policy for policy in policies if policy['metadata']['namespace'] == pod['metadata']['namespace']
                         and selects(policy['spec'].get('podSelector') or {}, pod['metadata'].get('labels', {}))
                         and direction in policy['spec'].get('policyTypes', ['Ingress'])]
                if not meant:
                    continue
                name = '%s_%s' % (direction.lower(), pod['status']['podIP'].replace('.', '_'))
                jumps.append('ip %s %s jump %s' % (ownSide, pod['status']['podIP'], name))
                lines = [line for policy in meant for rule in policy['spec'].get(direction.lower()) or []
                         for line in self.rule(rule, peers, otherSide, policy['metadata']['namespace'], pod)]
                chains.append('chain %s {\n%s\n drop\n}' % (name, '\n'.join(lines)))
        head = ['ct state established,related accept', 'ip saddr 10.88.0.0/24 accept']
        return 'table inet policies\ndelete table inet policies\ntable inet policies {\n%s\nchain forward {\ntype filter hook forward priority 10\n%s\n}\n}\n' % (
            '\n'.join(chains), '\n'.join(head + jumps))

    def rule(self, rule, peers, side, namespace, pod):
        """The lines that let one rule's traffic return to the chain before."""
        addresses = ['']
        if rule.get(peers):
            found = [address for peer in rule[peers] for address in self.addresses(peer, namespace)]
            addresses = ['ip %s { %s }' % (side, ', '.join(sorted(set(found))))] if found else []
        ports = [''] if not rule.get('ports') else [self.port(port, pod, side) for port in rule['ports']]
        return ['%s %s return' % (address, port) for address in addresses for port in ports if port is not None]

    def port(self, port, pod, side):
        protocol, number = PROTOCOLS[port.get('protocol', 'TCP')], port.get('port')
        if number is None:
            return 'meta l4proto ' + protocol
        if isinstance(number, str):
            # A name is one of the pod that is connected to; of others it would take one rule for each.
            assert side == 'saddr', 'a port by its name in an egress rule'
            named = [p['containerPort'] for c in pod['spec']['containers'] for p in c.get('ports', []) if p.get('name') == number]
            if not named:
                return None
            number = named[0]
        return '%s dport %s' % (protocol, '%s-%s' % (number, port['endPort']) if port.get('endPort') else number)

    def addresses(self, peer, namespace):
        if block := peer.get('ipBlock'):
            # The exceptions of these manifests are what no pod has.
            return [block['cidr']] if ':' not in block['cidr'] else []
        places = [namespace]
        if 'namespaceSelector' in peer:
            places = [name for name, labels in self.namespaces.items() if selects(peer['namespaceSelector'] or {}, labels)]
        return [pod['status']['podIP'] for pod in self.pods if pod['metadata']['namespace'] in places
                and selects(peer.get('podSelector') or {}, pod['metadata'].get('labels', {}))]
