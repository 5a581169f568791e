"""The Debian package, as somebody uses it who has neither Swift nor the sources.

    make check-deb            # root is needed; the first time takes a minute more, for a Debian by mmdebstrap

lintian reads it. Then it is installed into a bare Debian below .build/check-deb, started with the configuration that it
brings, upgraded and removed while clients are served, installed again and purged. After that the same with systemd, as
process 1 of a Debian of its own. Redis and a sentinel are this machine's. Everything runs in namespaces: the usual ports are
free there, and no process outlives this program.
"""
import glob, os, re, shutil, socket, subprocess, threading, urllib.request

import pytest
from namespaces import CLONE_NEWNET, LIBC, apart
from waiting import waiter

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
PLACE = os.path.join(ROOT, '.build', 'check-deb')
DEBIAN = os.path.join(PLACE, 'root')
CONFIGURATION = '/etc/mastergate/mastergate.yaml'
REDIS, SENTINEL = 6380, 26380
# systemd keeps its groups below the one that it finds itself in. It does not share its mounts in a container, and without that
# services do not see their credentials. A root by chroot would not do: no user namespaces (PrivateUsers=) from there.
GROUP = next(name for name in ('/sys/fs/cgroup/systemd', '/sys/fs/cgroup') if os.path.isdir(name)) + '/mastergate-check-deb'
BOOT = """set -e
mkdir -p %s
echo $$ > %s/cgroup.procs
mount --rbind '%s' '%s'
cd '%s'
mount -t proc proc proc
mount --rbind /sys sys
mount -t tmpfs tmpfs run
ip link set lo up
mkdir -p old
pivot_root . old
exec env -i container=check-deb PATH=/usr/sbin:/usr/bin:/sbin:/bin sh -c 'umount -l /old; mount --make-rshared /; exec /lib/systemd/systemd'
""" % (GROUP, GROUP, DEBIAN, DEBIAN, DEBIAN)


def run(*words, **options):
    result = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)
    if result.returncode:
        raise AssertionError('%s ended with %d:\n%s' % (' '.join(words), result.returncode, result.stdout[-3000:]))
    return result.stdout


def inside(*words):
    """Runs a command in the Debian that has the package."""
    return run('chroot', DEBIAN, *words, env={'PATH': '/usr/sbin:/usr/bin:/sbin:/bin', 'DEBIAN_FRONTEND': 'noninteractive', 'LC_ALL': 'C.UTF-8'})


def path(name):
    return DEBIAN + name


def read(name):
    with open(path(name)) as file:
        return file.read()


def write(name, text):
    with open(path(name), 'w') as file:
        file.write(text)


def make_debian():
    """A bare Debian of this machine's release, unpacked anew each time."""
    release = next(line.split('=')[1].strip() for line in open('/etc/os-release') if line.startswith('VERSION_CODENAME='))
    archive = os.path.join(PLACE, release + '.tar')
    if not os.path.exists(archive):
        os.makedirs(PLACE, exist_ok=True)
        run('mmdebstrap', '--variant=apt', release, archive + '.part.tar')
        os.rename(archive + '.part.tar', archive)
    # Never into a file system that is mounted below it.
    run('rm', '-rf', '--one-file-system', DEBIAN)
    os.makedirs(DEBIAN)
    run('tar', '-C', DEBIAN, '--exclude=./dev/*', '-xf', archive)
    run('mount', '--rbind', '/dev', path('/dev'))
    run('mount', '-t', 'proc', 'proc', path('/proc'))
    shutil.copy('/etc/resolv.conf', path('/etc/resolv.conf'))


def next_version(package):
    """The package as its next version, which brings another configuration."""
    folder = os.path.join(PLACE, 'next')
    shutil.rmtree(folder, ignore_errors=True)
    run('dpkg-deb', '--raw-extract', package, folder)
    run('sed', '-i', 's/^Version: .*/&+next/', folder + '/DEBIAN/control')
    with open(folder + CONFIGURATION, 'a') as file:
        file.write('\n# What the next version has to say.\n')
    run('dpkg-deb', '--root-owner-group', '--build', folder, path('/next.deb'))


def start_redis(folder, password=''):
    with open(os.path.join(folder, 'sentinel.conf'), 'w') as file:
        file.write('port %d\nbind 127.0.0.1\nsentinel monitor mymaster 127.0.0.1 %d 1\n' % (SENTINEL, REDIS))
        file.write('sentinel auth-pass mymaster %s\n' % password if password else '')
    for words in (['redis-server', '--port', str(REDIS), '--bind', '127.0.0.1', '--save', '', '--requirepass', password], ['redis-server', 'sentinel.conf', '--sentinel']):
        subprocess.Popen(words, cwd=folder, stdout=subprocess.DEVNULL)


def start_mastergate():
    """As README.Debian says it for a machine without systemd, but in the foreground."""
    process = subprocess.Popen(['chroot', DEBIAN, 'mastergate', '--config', CONFIGURATION, '--user', 'mastergate'], stderr=subprocess.DEVNULL)
    wait('open ports', lambda: socket.create_connection(('127.0.0.1', 6379), 1).close() or True)
    return process


wait = waiter(20, (OSError,))


def archive_alone(folder):
    """The archive of make dist, unpacked on the bare Debian."""
    archive = max(glob.glob(os.path.join(ROOT, '.build', 'dist', '*.tar.gz')), key=os.path.getmtime)
    run('sha256sum', '--check', archive + '.sha256', cwd=os.path.dirname(archive))
    os.makedirs(path('/opt/archive'))
    run('tar', '-xzf', archive, '-C', path('/opt/archive'), '--strip-components', '1')
    check_manual('/opt/archive')
    check_man_page('/opt/archive')
    assert LIBC.unshare(CLONE_NEWNET) == 0, 'no network namespace'
    run('ip', 'link', 'set', 'lo', 'up')
    start_redis(folder)
    process = subprocess.Popen(['chroot', DEBIAN, '/opt/archive/bin/mastergate', '--sentinel', '127.0.0.1:%d' % SENTINEL], stderr=subprocess.DEVNULL)
    try:
        wait('open ports', lambda: socket.create_connection(('127.0.0.1', 6379), 1).close() or True)
        check_served()
    finally:
        process.terminate()
        process.wait()
    print('the archive serves on a bare Debian', flush=True)


def check_manual(prefix):
    """Every page of the manual is there, and so is every file that a link leads to."""
    pages = glob.glob('*.md', root_dir=os.path.join(ROOT, 'Sources/mastergate/Documentation.docc'))
    assert pages, 'the source tree has no manual'
    folder = prefix + '/share/doc/mastergate/manual/'
    links = [link for page in os.listdir(path(folder)) if page.endswith('.md') for link in re.findall(r'\]\(([\w./-]+)[#)]', read(folder + page))]
    missing = [page for page in ['README.md', '../CHANGELOG.md'] + pages + links if not os.path.isfile(path(folder + page))]
    assert not missing, 'the manual below %s lacks %s' % (prefix, missing)


def check_man_page(prefix):
    """The examples of --help can be copied from the page, and no heading of --help is left below another."""
    page = [line.strip() for line in run('man', '--local-file', path(prefix + '/share/man/man1/mastergate.1')).splitlines()]
    examples = re.findall(r'^  (mastergate .*)$', inside(prefix + '/bin/mastergate', '--help'), re.MULTILINE)
    assert examples, '--help shows no example'
    missing = [line for line in examples + ['SETTINGS', 'EXAMPLES', 'EXIT STATUS', 'MANUAL', 'COMMANDS'] if line not in page]
    assert not missing, 'the manual page lacks the lines %s' % missing


def check_served():
    """A PING by Redis's protocol, a SET and a GET over HTTP."""
    with socket.create_connection(('127.0.0.1', 6379), 10) as client:
        client.sendall(b'*1\r\n$4\r\nPING\r\n')
        answer = client.recv(100)
        assert answer == b'+PONG\r\n', answer
    for path, wanted in (('SET/package/deb', '{"SET":[true,"OK"]}'), ('GET/package', '{"GET":"deb"}')):
        with urllib.request.urlopen('http://127.0.0.1:7379/' + path, timeout=10) as response:
            answer = response.read().decode()
            assert answer == wanted, answer


class Clients(threading.Thread):
    """New clients, one after the other, until `finish`; none may fail."""

    def __init__(self):
        super().__init__(daemon=True)
        self.isEnding, self.count, self.failure = False, 0, None
        self.start()

    def run(self):
        try:
            while not self.isEnding:
                check_served()
                self.count += 1
        except (OSError, AssertionError) as failure:
            self.failure = failure

    def finish(self):
        self.isEnding = True
        self.join()
        assert self.failure is None and self.count > 0, (self.failure, self.count)
        return self.count


def listening():
    """Where somebody listens: addresses, as the kernel writes them, and ports."""
    lines = [line.split() for name in ('tcp', 'tcp6') for line in open('/proc/thread-self/net/' + name)]
    places = [words[1].split(':') for words in lines if words[3] == '0A']
    return {address for address, _ in places}, {int(port, 16) for _, port in places}


def configure():
    """Changes the one line that has to be changed: where the sentinels are."""
    original = read(CONFIGURATION)
    changed = original.replace('127.0.0.1:26379', '127.0.0.1:%d' % SENTINEL)
    assert changed != original
    write(CONFIGURATION, changed)
    return changed


def without_systemd(folder):
    inside('apt-get', 'install', '-q', '-y', '--no-install-recommends', '/first.deb')
    assert not os.path.exists(path('/usr/bin/systemctl'))
    check_manual('/usr')
    print('installed in a Debian without Swift and without systemd', flush=True)

    # From here on the network is one's own.
    assert LIBC.unshare(CLONE_NEWNET) == 0, 'no network namespace'
    run('ip', 'link', 'set', 'lo', 'up')
    assert inside('mastergate', 'check-config', CONFIGURATION) == 'ok\n'
    process = start_mastergate()
    wait('the admin port', lambda: 9379 in listening()[1])
    assert listening() == ({'0100007F'}, {6379, 7379, 9379}), listening()
    process.terminate()
    process.wait(20)
    print('starts as it is, and listens on loopback only', flush=True)

    start_redis(folder)
    changed = configure()
    write('/etc/mastergate/secrets/redis', 'a password\n')
    start_mastergate()
    check_served()
    print('one line changed: PING, and GET over HTTP', flush=True)

    clients = Clients()
    inside('dpkg', '--install', '/first.deb')
    inside('dpkg', '--force-confdef', '--force-confold', '--install', '/next.deb')
    assert read(CONFIGURATION) == changed and 'next version' in read(CONFIGURATION + '.dpkg-dist')
    assert 'serves' in inside('mastergate', 'upgrade')
    check_served()
    print('installed twice and upgraded while it runs: the changed configuration stays, %d clients were served' % clients.finish(), flush=True)

    inside('dpkg', '--remove', 'mastergate')
    assert not os.path.exists(path('/usr/bin/mastergate')) and read(CONFIGURATION) == changed
    check_served()
    print('removed while it runs: the configuration stays', flush=True)

    inside('dpkg', '--install', '/next.deb')
    assert read(CONFIGURATION) == changed
    inside('dpkg', '--purge', 'mastergate')
    check_purged()
    print('installed again and purged: nothing is left, passwords neither', flush=True)


def with_systemd(folder):
    inside('apt-get', 'install', '-q', '-y', '--no-install-recommends', 'systemd', '/first.deb')
    inside('systemctl', 'mask', 'systemd-logind', 'systemd-udevd', 'getty@tty1', 'console-getty')
    holder = subprocess.Popen(['unshare', '--mount', '--pid', '--net', '--ipc', '--uts', '--fork', '--kill-child', 'sh', '-c', BOOT], stdin=subprocess.DEVNULL,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        wait('a process 1', lambda: subprocess.run(['pgrep', '-P', str(holder.pid)], stdout=subprocess.DEVNULL).returncode == 0)
        first = run('pgrep', '-P', str(holder.pid)).strip()

        def system(command):
            return run('nsenter', '--target', first, '--mount', '--pid', '--net', '--ipc', '--uts', 'sh', '-c', command).strip()

        wait('systemd', lambda: system('systemctl is-system-running 2>/dev/null || true') in ('running', 'degraded'))
        with open('/proc/%s/ns/net' % first) as network:
            assert LIBC.setns(network.fileno(), CLONE_NEWNET) == 0, 'no way into the network namespace'
        systemd_scenarios(system, folder)
    finally:
        holder.kill()
        holder.wait()
        wait('the end of its groups', lambda: subprocess.run(['find', GROUP, '-depth', '-type', 'd', '-exec', 'rmdir', '{}', ';'], stderr=subprocess.DEVNULL)
             and not os.path.exists(GROUP))


def systemd_scenarios(system, folder):
    def main_process():
        return system('systemctl show --property MainPID --value mastergate')

    def is_alive(process):
        return system('kill -0 %s 2>/dev/null || echo gone' % process) != 'gone'

    assert system('systemctl is-active mastergate mastergate.socket || true') == 'inactive\ninactive'
    system('systemctl start mastergate && systemctl stop mastergate')
    print('systemd: not started by the installation; starts as it is, without passwords', flush=True)

    start_redis(folder, 'a-password')
    configure()
    # The example in the file, without its marks.
    example = '# redis:\n#   password: file:/run/credentials/mastergate.service/redis\n'
    text = read(CONFIGURATION)
    assert example in text
    write(CONFIGURATION, text.replace(example, example.replace('# ', '')))
    write('/etc/mastergate/secrets/redis', 'a-password\n')
    assert system('mastergate check-config ' + CONFIGURATION) == 'ok'
    system('systemctl enable --now mastergate.socket')
    check_served()
    old = main_process()
    clients = Clients()
    system('dpkg --force-confdef --force-confold --install /next.deb')
    wait('the new program', lambda: main_process() not in (old, '0'))
    wait('the end of the old one', lambda: not is_alive(old))
    print('systemd: the socket starts it, with a password; upgraded while %d clients came, all served' % clients.finish(), flush=True)

    refused_upgrade(system, main_process)

    new = main_process()
    write(CONFIGURATION, read(CONFIGURATION) + 'client: {password: "file:/run/credentials/mastergate.service/clients"}\n')
    for password in ('first', 'second'):
        write('/etc/mastergate/secrets/clients', password + '\n')
        os.chmod(path('/etc/mastergate/secrets/clients'), 0o600)
        system('systemctl reload mastergate')
        wait('the password ' + password, lambda: run('redis-cli', 'AUTH', password).strip() == 'OK')
    assert main_process() == new
    print('systemd: a new and a changed password are applied by a reload', flush=True)

    system('dpkg --remove mastergate')
    assert not is_alive(new) and not listening()[1] & {6379, 7379, 9379}
    system('dpkg --purge mastergate')
    check_purged()
    print('systemd: removing it stops it; purged, nothing is left', flush=True)


def refused_upgrade(system, main_process):
    """The mistake is in a file of variables, which only the service reads."""
    drop_in = '/etc/systemd/system/mastergate.service.d'
    os.makedirs(path(drop_in))
    write(drop_in + '/variables.conf', '[Service]\nEnvironmentFile=/etc/default/mastergate\n')
    write('/etc/default/mastergate', 'MASTERGATE_THREADS=many\n')
    old = main_process()
    clients = Clients()
    said = system('dpkg --force-confdef --force-confold --install /next.deb')
    assert 'MASTERGATE_THREADS' in said and 'will NOT START' in said and 'dpkg-reconfigure mastergate' in said, said
    assert system('dpkg --audit') == ''
    check_served()
    assert main_process() == old

    write('/etc/default/mastergate', 'MASTERGATE_THREADS=2\n')
    said = system('dpkg-reconfigure mastergate')
    assert 'ok' in said.splitlines() and 'NOT START' not in said, said
    wait('the new program', lambda: main_process() not in (old, '0'))
    wait('the end of the old one', lambda: system('kill -0 %s 2>/dev/null || echo gone' % old) == 'gone')
    shutil.rmtree(path(drop_in))
    os.remove(path('/etc/default/mastergate'))
    system('systemctl daemon-reload')
    print('systemd: the old program serves until a refused configuration is corrected; %d clients were served' % clients.finish(), flush=True)


def check_purged():
    left = run('find', DEBIAN, '-xdev', '-name', '*mastergate*').split()
    assert left == [], left


def test_lintian_has_nothing_to_say():
    changes, = glob.glob(os.path.join(ROOT, '.build', 'debian', '*.changes'))
    run('lintian', '--allow-root', '--fail-on', 'error,warning', changes)


@pytest.mark.parametrize('scenario', [archive_alone, without_systemd, with_systemd])
def test_on_a_bare_debian(scenario, tmp_path):
    def install_and_try():
        package, = glob.glob(os.path.join(ROOT, '.build', 'debian', 'mastergate_*.deb'))
        make_debian()
        shutil.copy(package, path('/first.deb'))
        next_version(package)
        inside('apt-get', 'update', '-q')
        scenario(tmp_path)

    apart(install_and_try, own_network=False)
