"""The start scripts of k8s/ keep the data in whatever order their pods start. The pods are those of pods.py.

A random start draws the order and the delays, a DNS cache, a failover before the stop, and one lost volume or none. Once all pods run, one
master must have all data, also after a second restart. `make pods STARTS='--seeds 30 --first 100'` makes more of them.
"""

import os
import random
import re
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from pathlib import Path

import pods
import pytest
import yaml
from blocking_redis import Redis

START_WAIT_SECONDS = 8
SHORT_TIMES = {"START_WAIT": str(START_WAIT_SECONDS), "DOWN_AFTER": "2000", "FAILOVER_TIMEOUT": "4000"}
PATIENCE_SECONDS = 120
CLUSTER = Path(pods.ROOT) / "k8s/cluster"


class Site:
    """Three servers and three sentinels, and the number of keys that they must have."""

    def __init__(self, cluster: pods.Cluster) -> None:
        self.cluster = cluster
        self.servers: list[pods.Pod] = cluster.servers
        self.sentinels: list[pods.Pod] = cluster.sentinels
        self.all = self.servers + self.sentinels
        self.key_count = 0
        cluster.overrides.update(SHORT_TIMES)

    def configure(self, line: str) -> None:
        self.cluster.write("redis.conf", f"{Path(pods.BASE, 'redis.conf').read_text()}\n{line}\n")
        self.cluster.overrides["CONFIG"] = os.path.join(self.cluster.folder, "redis.conf")

    def install(self) -> pods.Pod:
        start(self.all)
        return self.write()

    def settle(self) -> pods.Pod:
        """Returns the master, which has all keys."""
        master: pods.Pod = pods.wait("all to agree", self.cluster.settled, PATIENCE_SECONDS)
        self.check_keys(master)
        return master

    def check_keys(self, master: pods.Pod) -> None:
        found = master.ask("DBSIZE")
        assert found == self.key_count, f"{master.name} has {found} of {self.key_count} keys"

    def write(self) -> pods.Pod:
        master = self.settle()
        self.write_at(master, copies=2)
        # After a full copy, a replica's volume has the data only when its append-only file is rewritten.
        pods.wait("the files", lambda: not any(re.search(r"aof_rewrite_(in_progress|scheduled):1", each.ask("INFO")) for each in self.servers))
        return master

    def write_at(self, master: pods.Pod, copies: int) -> None:
        client = Redis(6379, master.address, pods.PASSWORDS["redis"])
        assert client.command("MSET", *(word for number in range(100) for word in (self.key_count + number, "value"))) == "OK"
        assert client.command("WAIT", copies, 20_000) >= copies
        self.key_count += 100

    def await_master(self) -> pods.Pod:
        masters: list[pods.Pod] = pods.wait("a master", self.cluster.masters, PATIENCE_SECONDS)
        return masters[0]


def start(group: Sequence[pods.Pod], pause: Callable[[], float] = lambda: 0) -> None:
    for pod in group:
        time.sleep(pause())
        pod.start()


def kill(group: Sequence[pods.Pod]) -> None:
    for pod in group:
        pod.kill()


def delete(group: Sequence[pods.Pod]) -> None:
    with ThreadPoolExecutor(len(group)) as threads:
        list(threads.map(lambda pod: pod.stop() if pod.service == "redis" else pod.end(signal.SIGTERM), group))


def restart_container(server: pods.Pod) -> None:
    assert server.process
    os.killpg(server.process.pid, signal.SIGKILL)
    server.process.wait()
    server.restart()
    pods.wait("the server", lambda: server.ask("PING") == "PONG")


def await_log(pod: pods.Pod, pattern: str) -> re.Match[str]:
    found: re.Match[str] = pods.wait(f"{pod.name} to log {pattern}", lambda: re.search(pattern, Path(pod.log).read_text()), PATIENCE_SECONDS)
    return found


def obey(pod: pods.Pod, reason: str, chosen: pods.Pod | None = None) -> None:
    """Runs the command that `pod` logs beside this reason, in its own container or in the chosen one."""
    command = await_log(pod, f"waiting, because {reason}.* run: kubectl -n {pods.NAMESPACE} exec \\S+ -c redis -- (.*)")[1]
    assert (chosen or pod).spawn(command.replace("/scripts/", f"{pod.manifests}/scripts/").split()).wait(60) == 0, command


def random_start(site: Site, seed: int) -> None:
    draw = random.Random(seed)

    def start_in_any_order() -> None:
        order = draw.sample(site.all, len(site.all))
        print("the order:", *(pod.name for pod in order), flush=True)
        start(order, lambda: draw.choice([0, 0, draw.uniform(0, 3), draw.uniform(0, 1.5 * START_WAIT_SECONDS)]))

    site.cluster.names.cache_seconds = draw.choice([0, 2, 6])
    start_in_any_order()
    master = site.write()
    if failover := draw.choice([None, delete, kill]):
        failover([master])
        site.await_master()
        master.start()
        master = site.write()
    lost = draw.choice([None, master, site.servers[0], draw.choice(site.all)])
    print(f"the master is {master.name}, and the lost volume is {lost and lost.name}", flush=True)
    for volume in (lost, None):
        draw.choice([delete, kill])(site.all)
        if volume:
            volume.new_volume()
        start_in_any_order()
        site.write()


def sentinels_first(site: Site) -> None:
    """Sentinels that have started while no server had a name start again later."""
    site.install()
    for _ in range(2):
        delete(site.all)
        start(site.sentinels)
        time.sleep(6)
        start(site.servers)
        site.settle()


def master_stays_dead(site: Site) -> None:
    master = site.install()
    kill(site.all)
    start([pod for pod in site.all if pod is not master])
    site.check_keys(site.await_master())


def stale_replica(site: Site) -> None:
    """The stale replica has long been eligible when the current one starts, together with the sentinels."""
    # The stale replica must give its priority back within this time, so it is as shipped.
    del site.cluster.overrides["DOWN_AFTER"]
    master, current, stale = site.install(), *site.servers[1:]
    delete([stale])
    site.write_at(master, copies=1)
    kill([master, current, *site.sentinels])
    stale.start()
    pods.wait("the stale replica's priority", lambda: "slave_priority:100" in stale.ask("INFO", "replication"), PATIENCE_SECONDS)
    start([current, *site.sentinels])
    assert site.await_master() is current, "the stale replica was promoted"
    await_log(stale, f"waiting, because the data of {current.name}")
    master.start()
    site.settle()


def crash_without_append_only_file(site: Site) -> None:
    """The master yields to its replicas, unless an operator wants its snapshot."""
    site.configure("appendonly no")
    # The master's container is back long before this.
    site.cluster.overrides["DOWN_AFTER"] = "8000"
    site.install()
    for is_restore in (False, True):
        master = site.settle()
        assert master.ask("SAVE") == "OK"
        if is_restore:
            assert master.ask("SET", "__mastergate:restore", 1) == "OK"
            time.sleep(1)
        else:
            site.write()
        restart_container(master)
        assert (site.settle() is master) == is_restore


def included_configuration(site: Site) -> None:
    """A volume with a snapshot is not empty, wherever the configuration switches the append-only file off."""
    site.cluster.write("more.conf", 'APPENDONLY "no"')
    site.configure(f"include {site.cluster.folder}/m*e.conf")
    master = site.install()
    delete(site.all)
    start([pod for pod in site.all if pod is not master])
    time.sleep(3)
    master.start()
    assert site.settle() is master


def all_servers_empty(site: Site) -> None:
    """The sentinels name another server than the first. The second time, that server stays away."""
    delete([site.install()])
    site.servers[0].start()
    for is_master_away in (False, True):
        master = site.settle()
        delete(site.servers)
        for server in site.servers:
            server.new_volume()
        site.key_count = 0
        replicas = [server for server in site.servers if server is not master]
        start(replicas)
        if is_master_away:
            obey(replicas[0], "this replica has no data")
            assert site.await_master() is replicas[0]
        master.start()
    site.settle()


def first_start_without_a_server(site: Site) -> None:
    first, second, absent = site.servers
    start([first, second, *site.sentinels])
    await_log(first, f"{absent.name}\\S* does not answer")
    assert not site.cluster.masters(), "a master has begun although a server is silent"
    obey(first, "this volume is empty")
    assert site.await_master() is first
    absent.start()
    site.settle()


def only_replicas_are_left(site: Site) -> None:
    """The master and all sentinels have lost their volumes, so a person chooses."""
    master = site.install()
    kill(site.all)
    for pod in [master, *site.sentinels]:
        pod.new_volume()
    start(site.all)
    await_log(master, "this volume is empty, and \\S+ has data")
    chosen = site.servers[1]
    pods.wait("the replica", lambda: chosen.ask("PING") == "PONG")
    obey(site.sentinels[0], "this volume is empty", chosen)
    assert site.settle() is chosen


def quick_update(site: Site) -> None:
    """The master is stopped while the DNS still hides a new replica from the sentinels. Left behind, that replica could later take over."""
    master, replica = site.install(), site.servers[2]
    site.cluster.names.cache_seconds = 15
    delete([replica])
    time.sleep(2)
    replica.start()
    pods.wait("the replica", lambda: "master_link_status:up" in replica.ask("INFO", "replication"))
    delete([master])
    pods.wait("the replica to have its new master", lambda: master.full_name not in replica.ask("ROLE"), 4)


def outside_replica(site: Site) -> None:
    """A replica that is no pod, and that the sentinels cannot reach, does not delay the master's stop."""
    master = site.install()
    flags = [
        "--replicaof",
        master.address,
        "6379",
        "--masterauth",
        pods.PASSWORDS["redis"],
        "--replica-announce-port",
        "1",
        "--replica-priority",
        "0",
    ]
    subprocess.Popen(["redis-server", "--dir", site.cluster.folder, *flags], stdout=subprocess.DEVNULL)
    pods.wait("the sentinels to list it", lambda: all(len(each.ask("SENTINEL", "REPLICAS", "mymaster")) == 3 for each in site.sentinels))
    delete([master])
    assert "the sentinels do not reach" not in Path(master.log).read_text()


def replica_without_power(site: Site) -> None:
    """The master still lists a replica whose node has died, but does not wait for it."""
    master, replica = site.install(), site.servers[2]
    pods.run("ip", "-n", replica.network, "link", "set", "eth0", "down")
    pods.wait("the sentinels to miss it", lambda: all("s_down" in str(each.ask("SENTINEL", "REPLICAS", "mymaster")) for each in site.sentinels))
    assert replica.full_name in master.ask("INFO", "replication")
    delete([master])
    log = Path(master.log).read_text()
    assert f"{site.servers[1].full_name} has taken over" in log and "after 30 s at the latest" not in log, log


def stop_without_handover(site: Site) -> None:
    """The script says why it has handed nothing over."""
    master, frozen = site.install(), site.servers[2]
    os.killpg(frozen.process.pid, signal.SIGSTOP)
    assert frozen.spawn(["sh", f"{pods.BASE}/scripts/redis-stop.sh"]).wait(60) == 0
    assert "does not tell its role, so it stops without a handover" in Path(frozen.log).read_text()
    kill(site.sentinels)
    delete([master])
    assert "giving up, because no other server has taken over" in Path(master.log).read_text()


def stop_after_a_question(site: Site) -> None:
    """The sentinel asks a replica for its role just before the handover, and would announce the successor while writes still wait."""
    stop_near_a_question(site, site.install(), lead_seconds=1.6)


def stop_during_a_question(site: Site) -> None:
    """The sentinel asks a replica for its role while the stop script checks the successors. That takes 0.8 s here, as on a busy node."""
    master = site.install()
    slow_client = Path(site.cluster.folder, "slow", "redis-cli")
    slow_client.parent.mkdir()
    slow_client.write_text(f'#!/bin/sh\ncase $* in *"GET replica-priority") sleep 0.4 ;; esac\nexec {shutil.which("redis-cli")} "$@"\n')
    slow_client.chmod(0o755)
    master.variables["PATH"] = f"{slow_client.parent}:{master.variables['PATH']}"
    stop_near_a_question(site, master, lead_seconds=2.5)


def stop_near_a_question(site: Site, master: pods.Pod, lead_seconds: float) -> None:
    """Starts the master's stop script `lead_seconds` before the first sentinel's next question to a replica."""

    def replica_fields(name: str) -> dict[str, str]:
        answers = sentinel.ask("SENTINEL", "REPLICAS", "mymaster")
        return next(fields for answer in answers if (fields := dict(zip(answer[::2], answer[1::2], strict=True)))["ip"] == name)

    replica, sentinel = site.servers[1], site.sentinels[0]
    site.cluster.mastergate.start()
    site.cluster.await_settled("the start of Mastergate")
    pods.wait("the sentinel to see the replica's link", lambda: replica_fields(replica.full_name)["master-link-status"] == "ok")
    pods.wait("a question", lambda: int(replica_fields(replica.full_name)["info-refresh"]) < 7000)
    # The sentinel asks every 10 s, and the stop script begins its work after 2 s.
    question_at = time.time() + 10 - int(replica_fields(replica.full_name)["info-refresh"]) / 1000
    writer = pods.Writer(site.cluster.mastergate.address)
    time.sleep(max(0, question_at - lead_seconds - time.time()))
    master.stop()
    writer.finish()
    assert writer.unknown == writer.refused == 0
    failover_at = datetime.strptime(await_log(sentinel, r":X (.*) # \+try-failover")[1], "%d %b %Y %H:%M:%S.%f").timestamp()
    assert failover_at - question_at > 0.95, "the failover has begun within a second of the question"


def stop_during_first_append_only_file(site: Site) -> None:
    """Such a replica refuses to end, and so outlives the other pods until it is killed."""
    site.install()
    replica = site.servers[1]
    replica.grace_seconds = 5
    # With this delay for each key, the file is not complete before the kill.
    for setting, value in [("appendonly", "no"), ("rdb-key-save-delay", "200000"), ("appendonly", "yes")]:
        assert replica.ask("CONFIG", "SET", setting, value) == "OK"
    delete(site.all)
    assert replica.process and replica.process.returncode == -signal.SIGKILL
    start(site.all)
    site.write()


def small_volume(site: Site) -> None:
    for server, megabytes in zip(site.servers, (200, 300, 300), strict=True):
        pods.run("mount", "-t", "tmpfs", "-o", f"size={megabytes}m,uid={pods.USER}", "volume", server.volume)
    site.cluster.overrides["MEMORY_LIMIT"] = str(100 << 20)
    site.install()
    warned = ["less than four times maxmemory (240 MiB)" in Path(server.log).read_text() for server in site.servers]
    assert warned == [True, False, False], warned


def busybox(site: Site) -> None:
    """As in an Alpine image, where Redis is the first process and reaps no orphan. Here the orphans fall to this program, which does the same."""
    program = shutil.which("busybox")
    assert program, "busybox is not installed"
    folder = Path(site.cluster.folder, "busybox")
    folder.mkdir()
    for name in ("sh", "awk", "sed", "find", "stat", "sort", "tr", "cut", "df", "grep", "head", "tail", "sleep", "timeout", "date"):
        (folder / name).symlink_to(program)
    site.cluster.overrides["PATH"] = f"{folder}:{os.environ['PATH']}"
    site.install()
    pods.check_probes(site.cluster)
    time.sleep(2)
    states = [path.read_text().rpartition(")")[2].split()[:2] for path in Path("/proc").glob("[0-9]*/stat") if path.exists()]
    assert ["Z", "1"] not in states, f"{states.count(['Z', '1'])} zombies"
    frozen = site.servers[2]
    os.killpg(frozen.process.pid, signal.SIGSTOP)
    documents = yaml.safe_load_all(Path(pods.BASE, "redis.yaml").read_text())
    (container, *_) = next(each for each in documents if each["kind"] == "StatefulSet")["spec"]["template"]["spec"]["containers"]
    assert frozen.spawn(container["livenessProbe"]["exec"]["command"]).wait(60) == 1, "the probe of a frozen server must fail by itself"
    kill(site.all)
    start(site.all[1:])
    site.check_keys(site.await_master())


class Node(pods.Pod):
    manifests = str(CLUSTER)

    def replicates(self) -> bool:
        return "master_link_status:up" in self.ask("INFO", "replication")

    def is_ready(self) -> bool:
        probe = re.search(r"readinessProbe:.*?- -c\s+- (.*?)periodSeconds", (CLUSTER / "redis-cluster.yaml").read_text(), re.S)
        assert probe
        command = " ".join(probe[1].split()).replace("/run/secrets/redis/password", self.secret("redis"))
        return bool(self.spawn(["sh", "-c", command]).wait(20) == 0)


def cluster_node_with_new_volume(site: Site) -> None:
    nodes = [Node(site.cluster, f"redis-cluster-{number}", "redis-cluster", "start-node.sh") for number in range(6)]
    start(nodes)
    assert nodes[0].spawn(["sh", str(CLUSTER / "scripts/create-cluster.sh")]).wait(60) == 0
    pods.wait("three replicas", lambda: sum(node.replicates() for node in nodes) == 3)
    lost, restarted, _ = (node for node in nodes if node.replicates())
    kill([lost, restarted])
    lost.new_volume()
    start([lost, restarted])
    pods.wait("the restarted node", restarted.is_ready)
    await_log(lost, "this volume is new")
    time.sleep(5)
    assert not lost.is_ready(), "a node without data is ready"
    obey(lost, "this volume is new")
    pods.wait("the node to join", lambda: lost.replicates() and lost.is_ready())
    pods.wait("six nodes", lambda: all(len(node.ask("CLUSTER", "NODES").splitlines()) == 6 for node in nodes))
    assert len({node.ask("ROLE")[1] for node in nodes if node.replicates()}) == 3, "a master has no replica"

    shard = [lost, next(node for node in nodes if node.address == lost.ask("ROLE")[1])]
    kill(shard)
    for node in shard:
        node.new_volume()
        node.start()
    pods.wait("the cluster to miss its master", lambda: "cluster_state:fail" in restarted.ask("CLUSTER", "INFO"))
    join = ["sh", str(CLUSTER / "scripts/join-cluster.sh")]
    assert lost.spawn(join).wait(60) == 1, "slots were given up unasked"
    for node in shard:
        assert node.spawn([*join, "--give-up-slots"]).wait(100) == 0
        pods.wait("the node to join", node.replicates)
    pods.wait("all slots", lambda: all("cluster_state:ok" in node.ask("CLUSTER", "INFO") for node in nodes))


TRIALS = [
    sentinels_first,
    master_stays_dead,
    stale_replica,
    crash_without_append_only_file,
    included_configuration,
    all_servers_empty,
    first_start_without_a_server,
    only_replicas_are_left,
    quick_update,
    outside_replica,
    replica_without_power,
    stop_without_handover,
    stop_after_a_question,
    stop_during_a_question,
    stop_during_first_append_only_file,
    small_volume,
    busybox,
    cluster_node_with_new_volume,
]


def pytest_generate_tests(metafunc):
    if "seed" in metafunc.fixturenames:
        options = metafunc.config.option
        metafunc.parametrize("seed", range(options.first, options.first + options.seeds))


def test_pods_are_replaced_and_passwords_changed_while_clients_write(among_pods):
    among_pods(pods.scenarios)


def test_random_start(among_pods, seed):
    among_pods(lambda cluster: random_start(Site(cluster), seed))


@pytest.mark.parametrize("trial", TRIALS)
def test_rule(among_pods, trial):
    among_pods(lambda cluster: trial(Site(cluster)))
