#!/usr/bin/env python3
"""Does what the guides say, as they say it, and checks the links between them.

    make guides
    python3 Tests/Promises/guides.py HTTP Security    # these alone

Each guide is run from top to bottom in a network and a set of mounts of its own: its ports are free there, its files are gone afterwards, and
the names that the guides use (s1 to s4 for sentinels, redis-1 to redis-4 for servers, redis.example) lead to loopback. Needs root, or user
namespaces. What becomes of a block is told by its language:

    sh                    is run and has to succeed. A server in the foreground (mastergate, redis-server, redis-sentinel) goes on beside the rest
                          of the guide, as in a terminal of its own, until the guide starts another mastergate.
    console               lines behind "$ " are run, and what they print is compared; … stands for anything.
    yaml, json, ini, conf is written to the file that its first line names in a comment. mastergate check-config reads a yaml without a name, or
                          with one that begins with mastergate; check-config gets --upstream where the block says nothing of Redis.
    python, js, php, go   is run where python3, node, php or go is installed. A comment behind a line that prints says what it prints.
    html                  is opened in Chromium as a page of http://localhost:8000.
    text and all others   are for reading.

Comments of HTML say what readers need not see, before the block that they are about:

    <!-- run: COMMANDS -->      runs them. These lines stand for more:
                                  cluster         starts redis-1 to redis-3 and s1 to s3, with the guide's redis.conf and sentinel.conf if it has them
                                  demo            mastergate demo
                                  certificates    writes ca.pem, and redis.pem and mastergate.pem with their keys, to /run/secrets
                                  start NAME…     starts servers or sentinels from their folders; a new one follows the current master
                                  stop NAME…      sends them SIGTERM, and waits for their end; "crash NAME…" sends SIGKILL
                                NAME may be a variable that the guide has exported.
    <!-- not run: REASON -->    the next block is for reading
    <!-- shows: TEXT -->        what the page of the next block has to show
    <!-- file: NAME -->         where the next block is written, if it cannot say so itself
"""
import argparse, concurrent.futures, contextlib, fcntl, glob, json, os, re, shutil, signal, socket, struct, subprocess, sys, tempfile, threading, time, urllib.parse

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROGRAM = os.environ.get('MASTERGATE', os.path.join(ROOT, '.build', 'release', 'mastergate'))
PACKAGES = os.path.join(ROOT, '.build', 'guides')
CATALOGUE = 'Sources/mastergate/Documentation.docc'
# How long one command may take.
SECONDS = 60
# Of <linux/sockios.h> and <linux/if.h>.
SIOCGIFFLAGS, SIOCSIFFLAGS, IFF_UP = 0x8913, 0x8914, 1
HOSTS = {'s1': '127.0.0.11', 's2': '127.0.0.12', 's3': '127.0.0.13', 'redis-1': '127.0.0.21', 'redis-2': '127.0.0.22', 'redis-3': '127.0.0.23',
         's4': '127.0.0.14', 'redis-4': '127.0.0.24', 'redis.example': '127.0.0.1'}
# What a server and a sentinel are configured with, unless the guide has these files.
DEFAULTS = {'redis.conf': 'port 6379\nprotected-mode no\n',
            'sentinel.conf': 'port 26379\nsentinel monitor mymaster 10.0.0.1 6379 2\nsentinel down-after-milliseconds mymaster 5000\n'}
# These spend most of their time waiting for the sentinels' timers, so they run beside the others.
SLOW = ('Maintenance', 'DeadMaster')
# Who serves in the foreground, and what it says once it does.
SERVERS = [(re.compile(r'\S*mastergate demo(?: --cluster)?$'), 'Ctrl-C ends'),
           (re.compile(r'\S*mastergate(?: run)?(?: +-(?!-print-config|-version|-help)| +\S+\.json$|$)(?!.*--(?:print-config|daemonize))'), 'master adopted|commands go to the master'),
           (re.compile(r'redis-server (?!.*--daemonize)'), 'Ready to accept connections'), (re.compile(r'redis-sentinel (?!.*--daemonize)'), r'\+monitor master')]
LANGUAGES = {'python': ('py', ['python3']), 'js': ('mjs', ['node']), 'php': ('php', ['php']), 'go': ('go', ['go', 'run'])}
# A line that prints, and behind it what.
PRINTED = re.compile(r'(?:\bprint|console\.log|\becho\b|\bPrint(?:ln|f)?\().*?[);]\s*(?://|#) (.+)$')


class Block:
    def __init__(self, line, language, text):
        self.line, self.language, self.text = line, language, text
        self.reason = self.shows = self.file = None


class Failure(Exception):
    pass


def blocks(text):
    """The blocks of a guide in their order, and the hidden commands between them as blocks of the language `run`."""
    found, about, number, lines = [], {}, 0, text.split('\n')
    while number < len(lines):
        line = lines[number]
        number += 1
        comment = re.match(r'<!-- (run|not run|shows|file): ?(.*)', line)
        fence = re.match(r'( *)```(\w+)$', line)
        if comment:
            start, words = number, [comment.group(2)]
            while '-->' not in words[-1]:
                words.append(lines[number])
                number += 1
            content = '\n'.join(words).split('-->')[0].strip()
            if comment.group(1) == 'run':
                found.append(Block(start, 'run', content))
            else:
                about[comment.group(1)] = content
        elif fence:
            start, words = number + 1, []
            while lines[number].strip() != '```':
                words.append(lines[number][len(fence.group(1)):])
                number += 1
            number += 1
            found.append(Block(start, fence.group(2), '\n'.join(words) + '\n'))
            found[-1].reason, found[-1].shows, found[-1].file = about.get('not run'), about.get('shows'), about.get('file')
            about = {}
    return found


def matches(expected, found):
    """Whether `found` is as `expected`, in which … stands for anything."""
    pattern = '.*?'.join(re.escape(part) for part in expected.strip().split('…'))
    return re.fullmatch(pattern, re.sub(r'[ \t]+\n', '\n', found).strip(), re.S) is not None


@contextlib.contextmanager
def limited(process):
    """Kills `process` and its children where what is done meanwhile takes too long."""
    alarm = threading.Timer(SECONDS, lambda: os.killpg(process.pid, signal.SIGKILL))
    alarm.start()
    try:
        yield
    finally:
        alarm.cancel()


def copy_terminal(master, output):
    """Writes what is printed on a terminal to `output`, until nobody has it open."""
    try:
        while part := os.read(master, 65536):
            output.write(part)
    except OSError:
        pass
    os.close(master)


class Surroundings:
    """What one guide is run in: called once the process has a network and mounts of its own."""

    def __init__(self, folder):
        self.folder = folder
        self.environment = dict(os.environ, PYTHONPATH=PACKAGES + '/python', PATH=folder + '/bin:' + os.environ['PATH'], HOME=folder, LC_ALL='C.UTF-8', TERM='dumb')
        self.proxy = None
        self.logs = 0
        self.members = {}
        with socket.socket() as any_socket:
            flags = struct.unpack('16sH14x', fcntl.ioctl(any_socket, SIOCGIFFLAGS, struct.pack('16sH14x', b'lo', 0)))[1]
            fcntl.ioctl(any_socket, SIOCSIFFLAGS, struct.pack('16sH14x', b'lo', flags | IFF_UP))
        subprocess.run(['mount', '-t', 'tmpfs', 'tmpfs', '/run'], check=True)
        os.makedirs('/run/secrets')
        with open('/run/hosts', 'w') as file:
            file.write('127.0.0.1 localhost\n::1 localhost\n' + ''.join('%s %s\n' % (address, name) for name, address in HOSTS.items()))
        subprocess.run(['mount', '--bind', '/run/hosts', '/etc/hosts'], check=True)
        os.makedirs(folder + '/bin')
        os.symlink(PROGRAM, folder + '/bin/mastergate')
        os.symlink(os.path.join(ROOT, '.build'), folder + '/.build')
        os.symlink(PACKAGES + '/node_modules', folder + '/node_modules')

    def serve(self, command, ready, is_proxy=False):
        """Starts a server that goes on, and waits until it says `ready`: its process, and the path of its log."""
        if is_proxy and self.proxy:
            os.killpg(self.proxy.pid, signal.SIGTERM)
            self.proxy.wait()
        self.logs += 1
        path = os.path.join(self.folder, 'server-%d.log' % self.logs)
        process = subprocess.Popen(['bash', '-c', self.shell('exec ' + command)], cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL,
                                   stdout=open(path, 'wb'), stderr=subprocess.STDOUT, start_new_session=True)
        if is_proxy:
            self.proxy = process
        self.await_words(process, path, ready)
        return process, path

    @staticmethod
    def await_words(process, path, words, count=1):
        """Waits until the log at `path` has `words` that often."""
        for _ in range(SECONDS * 20):
            text = open(path, errors='replace').read()
            if len(re.findall(words, text)) >= count:
                return
            if process.poll() is not None:
                raise Failure('a server ended:\n' + text)
            time.sleep(.05)
        raise Failure('a server never said %r:\n%s' % (words, text))

    def configure(self, name, master):
        """Writes the configuration of a server or sentinel into a folder of its own."""
        address, kind = HOSTS[name], 'redis.conf' if name.startswith('redis') else 'sentinel.conf'
        given = os.path.join(self.folder, kind)
        text = open(given).read() if os.path.exists(given) else DEFAULTS[kind]
        text += 'bind %s\nbind-source-addr %s\ndir %s/%s\n' % (address, address, self.folder, name)
        if kind == 'sentinel.conf':
            text = re.sub(r'(?m)^(sentinel monitor \S+) \S+', r'\1 ' + master, text) + 'sentinel announce-ip %s\n' % address
        else:
            text += 'replica-announce-ip %s\nrepl-diskless-sync-delay 0\n' % address + ('' if address == master else 'replicaof %s 6379\n' % master)
        os.mkdir(os.path.join(self.folder, name))
        with open(os.path.join(self.folder, name, kind), 'w') as file:
            file.write(text)

    def start(self, name, master=None):
        if not os.path.exists(os.path.join(self.folder, name)):
            self.configure(name, master or self.run('redis-cli -h s1 -p 26379 SENTINEL GET-MASTER-ADDR-BY-NAME mymaster')[1].split()[0])
        if name.startswith('redis'):
            self.members[name] = self.serve('redis-server %s/redis.conf' % name, 'Ready to accept')
        else:
            self.members[name] = self.serve('redis-sentinel %s/sentinel.conf' % name, r'\+monitor master')

    def end(self, name, by):
        process, _ = self.members.pop(name)
        with limited(process):
            os.kill(process.pid, by)
            process.wait()

    def certificates(self):
        names = ','.join('DNS:%s,IP:%s' % host for host in HOSTS.items())
        request = 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -subj /CN={0} -keyout {0}.key -out {0}.pem'
        signed = ' -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=' + names
        self.shell_block('(cd /run/secrets; %s)' % '; '.join([request.format('ca'), request.format('redis') + signed, request.format('mastergate') + signed]))

    def hidden_block(self, text):
        """Runs the commands of a comment."""
        if text in ('cluster', 'certificates'):
            return getattr(self, text)()
        verb, _, names = text.partition(' ')
        if verb not in ('start', 'stop', 'crash'):
            return self.shell_block('mastergate demo' if text == 'demo' else text)
        by_address = {address: name for name, address in HOSTS.items()}
        for word in self.run('echo ' + names)[1].split():
            name = by_address.get(word, word)
            if verb == 'start':
                self.start(name)
            else:
                self.end(name, signal.SIGTERM if verb == 'stop' else signal.SIGKILL)

    def cluster(self):
        sentinels = ['s1', 's2', 's3']
        for name in 'redis-1', 'redis-2', 'redis-3':
            self.start(name, HOSTS['redis-1'])
        self.await_words(*self.members['redis-1'], r'Synchronization with replica \S+ succeeded', 2)
        for name in sentinels:
            self.start(name, HOSTS['redis-1'])
        for name in sentinels:
            self.await_words(*self.members[name], r'\+s(?:entinel sentinel|lave slave) ', 4)
            self.await_links(name)
        # The servers have the usual port on addresses of their own.
        self.environment.setdefault('MASTERGATE_LISTEN', '127.0.0.1:6379')

    def await_links(self, sentinel):
        """A sentinel logs a member when it learns of it, and lists that member as disconnected until its next tick."""
        with open(os.path.join(self.folder, sentinel, 'sentinel.conf')) as file:
            settings = dict(re.findall(r'(?m)^(\S+) "?([^"\s]+)', file.read()))
        options = {'requirepass': '--no-auth-warning -a', 'tls-cert-file': '--tls --cert', 'tls-key-file': '--key', 'tls-ca-cert-file': '--cacert'}
        login = ' '.join('%s %s' % (option, settings[name]) for name, option in options.items() if name in settings)
        ask = 'for kind in sentinels replicas; do redis-cli -h %s -p 26379 %s SENTINEL $kind mymaster; done' % (sentinel, login)
        for _ in range(SECONDS * 20):
            members = self.run(ask)[1]
            if re.findall(r'(?m)^(?:flags|master-link-status)\n(.*)', members) == ['sentinel'] * 2 + ['slave', 'ok'] * 2:
                return
            time.sleep(.05)
        raise Failure('%s never reached all members:\n%s' % (sentinel, members))

    def shell(self, text):
        """`text` with the variables that the guide's former commands have exported."""
        return 'touch .shell; . ./.shell; trap "declare -px > .shell" EXIT; ' + text

    def run(self, text, with_terminal=False):
        """Runs `text` in a shell: its status and what it printed."""
        master, slave = os.openpty() if with_terminal else (None, None)
        path = os.path.join(self.folder, '.output')
        with open(path, 'wb') as output:
            target = slave if with_terminal else output
            process = subprocess.Popen(['bash', '-c', self.shell('set -e\n' + text)], cwd=self.folder, env=self.environment,
                                       stdin=subprocess.DEVNULL, stdout=target, stderr=target, start_new_session=True)
            with limited(process):
                if with_terminal:
                    os.close(slave)
                    copy_terminal(master, output)
                status = process.wait()
        return status, open(path, errors='replace', newline='').read().replace('\r', '')

    def shell_block(self, text):
        """Runs the commands of a block; its servers go on."""
        pending = []

        def flush():
            status, output = self.run('\n'.join(pending)) if pending else (0, '')
            pending.clear()
            if status:
                raise Failure('status %s\n%s' % (status, output))
        joined = re.sub(r'\\\n\s*', '', text)
        for line in joined.split('\n'):
            command = re.sub(r'\s+#.*$', '', line).strip()
            server = next((entry for entry in SERVERS if entry[0].match(command) and not command.endswith('&')), None)
            if not server:
                pending.append(line)
                continue
            flush()
            self.serve(command, server[1], is_proxy='mastergate' in command.split()[0])
        flush()

    def console_block(self, block):
        steps = re.split(r'(?m)^\$ ', re.sub(r'\\\n\s*', '', block.text))[1:]
        for step in steps:
            command, _, expected = step.partition('\n')
            status, output = self.run(command, with_terminal=True)
            if not matches(expected, output):
                raise Failure('%s\nprints\n%s\nand not\n%s' % (command, output.strip(), expected.strip()))

    def file_block(self, block):
        name = re.match(r'(?:#|//) ([\w./-]+\.\w+)\b', block.text)
        name = name.group(1) if name else block.file
        for secret in re.findall(r'file:(/run/[\w./-]+)', block.text):
            if not os.path.exists(secret):
                with open(secret, 'w') as file:
                    file.write('secret-of-' + os.path.basename(secret))
        for variable in re.findall(r'\benv:(\w+)', block.text):
            self.environment.setdefault(variable, 'secret')
        path = os.path.join(self.folder, name or 'mastergate-block.' + block.language)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, 'w') as file:
            file.write(block.text)
        if block.language != 'yaml' or name and not os.path.basename(name).startswith('mastergate'):
            return
        has_source = re.search(r'(?m)^(upstream|cluster|sentinel|pools):', block.text)
        status, output = self.run('mastergate check-config %s %s' % (path, '' if has_source else '--upstream 127.0.0.1:6379'))
        if status or 'warning: ' in output:
            raise Failure(output)

    def program_block(self, block):
        """Why it was not run; nil where it was."""
        ending, words = LANGUAGES[block.language]
        if not shutil.which(words[0]):
            return words[0] + ' is not installed'
        path = os.path.join(self.folder, 'example.' + ending)
        with open(path, 'w') as file:
            file.write(block.text)
        status, output = self.run(' '.join(words + [path]))
        missing = re.search(r"No module named '(\w+)'|Cannot find package '([^']+)'", output)
        if missing:
            return (missing.group(1) or missing.group(2)) + ' is not installed'
        if status:
            raise Failure('status %s\n%s' % (status, output))
        self.compare([found.group(1) for found in map(PRINTED.search, block.text.split('\n')) if found], output)

    @staticmethod
    def compare(expected, output):
        lines = iter(output.split('\n'))
        for line in expected:
            if not any(matches(line, found) for found in lines):
                raise Failure('never prints\n%s\nbut\n%s' % (line, output))

    def page_block(self, block):
        if not shutil.which('chromium'):
            return 'chromium is not installed'
        pages = os.path.join(self.folder, 'pages')
        if not os.path.exists(pages):
            os.mkdir(pages)
            self.serve('python3 -u -m http.server 8000 --bind 127.0.0.1 --directory pages', 'Serving HTTP')
        # The page says itself when it shows what it has to.
        watch = 'setInterval(() => document.body.innerText.includes(%s) && console.log("it is shown"), 50)' % json.dumps(block.shows)
        with open(os.path.join(pages, 'page.html'), 'w') as file:
            file.write('%s<script>%s</script>\n' % (block.text, watch))
        words = ['chromium', '--headless=new', '--no-sandbox', '--disable-gpu', '--no-first-run', '--disable-background-networking', '--enable-logging=stderr',
                 '--user-data-dir=' + tempfile.mkdtemp(dir=self.folder), 'http://localhost:8000/page.html']
        browser = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, env=self.environment, start_new_session=True)
        said = []
        with limited(browser):
            for line in browser.stderr:
                if b'it is shown' in line:
                    break
                if b'CONSOLE' in line:
                    said.append(line.decode(errors='replace').strip())
            else:
                raise Failure('the page never shows %r\n%s' % (block.shows, '\n'.join(said)))
            os.killpg(browser.pid, signal.SIGKILL)
            browser.wait()


def perform(surroundings, block):
    """Does what the block is for; why not, where it is only for reading."""
    if block.reason is not None:
        return block.reason
    if block.language == 'run':
        return surroundings.hidden_block(block.text)
    if block.language == 'sh':
        return surroundings.shell_block(block.text)
    if block.language == 'console':
        return surroundings.console_block(block)
    if block.language in ('yaml', 'json', 'ini', 'conf'):
        return surroundings.file_block(block)
    if block.language in LANGUAGES:
        return surroundings.program_block(block)
    return surroundings.page_block(block) if block.language == 'html' else None


def run_guide(path, folder):
    """Runs one guide, in a network of its own already. What comes behind a failure may fail for that alone, and is not run."""
    surroundings = Surroundings(folder)
    began, count = time.monotonic(), 0
    for block in blocks(open(os.path.join(ROOT, path)).read()):
        try:
            skipped = perform(surroundings, block)
        except Failure as failure:
            print('FAILED %s:%d: %s' % (path, block.line, str(failure).strip().replace('\n', '\n    ')))
            return 1
        if skipped:
            print('   not run: %s:%d: %s' % (path, block.line, ' '.join(skipped.split())))
        count += block.language not in ('run', 'text') and not skipped
    print('ok %s: %d blocks, %.0f s' % (path, count, time.monotonic() - began))
    return 0


def isolated(path):
    """Runs one guide in another process: its status and what it says."""
    folder = tempfile.mkdtemp(prefix='mastergate-guide-')
    try:
        words = ['unshare', '--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'] + ([] if os.getuid() == 0 else ['--map-root-user'])
        done = subprocess.run(words + [sys.executable, os.path.abspath(__file__), '--inside', path, folder], stdin=subprocess.DEVNULL, capture_output=True)
        said = done.stdout.decode(errors='replace')
        if done.returncode and 'FAILED' not in said:
            said += 'FAILED %s:1: %s\n' % (path, done.stderr.decode(errors='replace').strip())
        return done.returncode, said
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def install():
    """Installs what the examples import below .build; they are not run where that fails."""
    for words, found in (([sys.executable, '-m', 'pip', 'install', '-q', '--target', PACKAGES + '/python', 'redis', 'upstash-redis'], 'python/upstash_redis'),
                         (['npm', 'install', '--silent', '--fetch-retries=0', '--prefix', PACKAGES, '@upstash/redis'], 'node_modules/@upstash/redis')):
        if shutil.which(words[0]) and not os.path.isdir(os.path.join(PACKAGES, found)):
            subprocess.run(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def files(pattern):
    return sorted(os.path.relpath(path, ROOT) for path in glob.glob(os.path.join(ROOT, pattern)))


def slug(heading):
    """The anchor of a heading, as GitHub makes it."""
    return re.sub(r'[^\w\- ]', '', re.sub(r'\[([^]]*)\]\([^)]*\)', r'\1', heading).strip().lower()).replace(' ', '-')


def anchors(path):
    text = re.sub(r'(?ms)^ *```.*?^ *```$', '', open(path).read())
    return {slug(heading) for heading in re.findall(r'(?m)^#+ (.+)$', text)}


def check_links(paths):
    """Links between files that lead nowhere, as `file:line: …`."""
    wrong = []
    for path in paths:
        fenced = False
        for number, line in enumerate(open(os.path.join(ROOT, path)), 1):
            fenced ^= line.lstrip().startswith('```')
            for target in [] if fenced else re.findall(r'\]\(([^)\s]+)\)', re.sub(r'`[^`]*`', '', line)):
                if re.match(r'\w+:', target):
                    continue
                name, _, anchor = urllib.parse.unquote(target).partition('#')
                file = os.path.normpath(os.path.join(ROOT, os.path.dirname(path), name)) if name else os.path.join(ROOT, path)
                if not os.path.exists(file):
                    wrong.append('%s:%d: there is no %s' % (path, number, target))
                elif anchor and anchor not in anchors(file):
                    wrong.append('%s:%d: there is no section %s' % (path, number, target))
    return wrong


def check_words():
    """Words that the guides have of the program, and that it has no more."""
    source = ''.join(open(file).read() for file in glob.glob(os.path.join(ROOT, 'Sources', '**', '*.swift'), recursive=True))
    names = set(re.findall(r'\w+', source)) | set(os.listdir(os.path.join(ROOT, 'Tests')))
    wrong = []
    for path in [CATALOGUE + '/Troubleshooting.md', '.github/ARCHITECTURE.md'] + files('Sources/[A-Z]*/*.docc/*.md'):
        for number, line in enumerate(open(os.path.join(ROOT, path)), 1):
            if path.endswith('/Troubleshooting.md'):
                # What is seen stands in the first column. The ids of findings, before a severity, have a test of their own.
                is_message = line.startswith('|') and not re.match(r'\| `[a-z-]+` \| (?:critical|warning|notice|unchecked) \|', line)
                said = re.findall(r'`([^`]+)`', line.split(' | ')[0]) if is_message else []
                wrong += ['%s:%d: the program never says %r' % (path, number, words) for words in said if words not in source]
            else:
                types = re.findall(r'`([A-Z][A-Za-z]*[a-z][A-Z][A-Za-z]*)\b', line)
                wrong += ['%s:%d: there is no %s' % (path, number, name) for name in types if name not in names]
    return wrong


def check_lists():
    """Pages that a reader would not find: the index names each."""
    index = CATALOGUE + '/Documentation.md'
    text = open(os.path.join(ROOT, index)).read()
    return ['%s:1: does not name %s' % (index, guide) for guide in files(CATALOGUE + '/*.md') if guide not in (index, CATALOGUE + '/README.md') and '](%s)' % os.path.basename(guide) not in text]


def check_catalogues():
    """What docc has to say of the catalogues; they are there to be read in .build/documentation afterwards."""
    program = shutil.which('docc') or os.path.join(os.path.dirname(os.path.realpath(shutil.which('swift') or '/')), 'docc')
    if not os.path.exists(program):
        print('   not run: docc is not installed')
        return []
    wrong = []
    os.makedirs(os.path.join(ROOT, '.build', 'documentation'), exist_ok=True)
    for catalogue in glob.glob(os.path.join(ROOT, 'Sources', '*', '*.docc')):
        module = os.path.basename(os.path.dirname(catalogue))
        with tempfile.TemporaryDirectory() as folder:
            copy = os.path.join(folder, os.path.basename(catalogue))
            shutil.copytree(catalogue, copy, ignore=shutil.ignore_patterns('README.md'))
            for path in glob.glob(copy + '/*.md'):
                text = open(path).read()
                # GitHub follows links to files, DocC those to its articles.
                text = re.sub(r'\]\((?:Resources/)([\w-]+\.png)\)', r'](\1)', text)
                text = re.sub(r'\]\((\w+)\.md(?:#[\w-]*)?\)', r'](doc:\1)', text)
                text = re.sub(r'\[([^]]+)\]\(\.\./[^)]*\)', r'\1', text)
                with open(path, 'w') as file:
                    file.write(text)
            with open(os.path.join(folder, module + '.symbols.json'), 'w') as file:
                file.write('{"metadata": {"formatVersion": {"major": 0, "minor": 6, "patch": 0}, "generator": "guides"}, '
                           '"module": {"name": "%s", "platform": {}}, "symbols": [], "relationships": []}' % module)
            done = subprocess.run([program, 'convert', copy, '--additional-symbol-graph-dir', folder, '--fallback-display-name', module,
                                   '--fallback-bundle-identifier', 'mastergate.' + module, '--output-path', os.path.join(ROOT, '.build', 'documentation', module)],
                                  capture_output=True)
            said = (done.stdout + done.stderr).decode(errors='replace').strip()
            if done.returncode or said:
                wrong.append('%s: docc says\n%s' % (os.path.relpath(catalogue, ROOT), said))
    return wrong


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('names', nargs='*', help='guides to run, by the names of their files')
    parser.add_argument('--inside', nargs=2, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.inside:
        sys.exit(run_guide(*options.inside))
    if not os.path.exists(PROGRAM):
        sys.exit('there is no %s: make build' % PROGRAM)
    paths = files('README.md') + files('.github/*.md') + files('Sources/*/*.docc/*.md')
    wrong = check_links(paths + ['docker/README.md', 'k8s/README.md', 'Tests/README.md'] + files('Tests/*/README.md')) + check_words() + check_lists() + check_catalogues()
    for line in wrong:
        print('FAILED ' + line)
    install()
    guides = [path for path in paths if not options.names or os.path.basename(path)[:-3] in options.names]
    guides = [path for path in guides if any(block.language not in ('run', 'text') for block in blocks(open(os.path.join(ROOT, path)).read()))]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool, concurrent.futures.ThreadPoolExecutor(len(SLOW)) as beside:
        results = []
        runs = [(beside if os.path.basename(path)[:-3] in SLOW else pool).submit(isolated, path) for path in guides]
        for run in concurrent.futures.as_completed(runs):
            status, said = run.result()
            results.append(status)
            print(said, end='', flush=True)
    failed = len(wrong) + sum(status != 0 for status in results)
    sys.exit('%d failures' % failed if failed else 0)


if __name__ == '__main__':
    main()
