"""The status page in a real browser, and the metrics by promtool, before, during and after a failover under load.

A master, two replicas, three sentinels and Mastergate run here, clients write over RESP and HTTP, and the master is killed. Headless
Chromium takes pictures of the page each time, wide, narrow and dark; look at them in .build/status-page. It fails when

- the browser finds anything to complain of: a script error, something that the page's Content-Security-Policy refuses;
- the page does not name the master of the moment, or does not tell of the failover, with and without scripts;
- the page is not red, with the cure, while the master is above its maxmemory;
- the page is wider than a narrow window, so that one would have to scroll sideways;
- promtool finds anything to complain of in /metrics.
"""
import os, re, shutil, subprocess, threading, time, urllib.request

from backends import SentinelGroup
from blocking_redis import Redis
from programs import ROOT
from waiting import wait

SIZES = {'wide': (1280, 2200, False), 'narrow': (390, 3200, False), 'dark': (1280, 2200, True)}
OUT = os.path.join(ROOT, '.build', 'status-page')


class Load:
    """Clients that never stop."""

    def __init__(self, resp, web):
        self.ends = False
        self.threads = [threading.Thread(target=self.write, args=(resp,), daemon=True) for _ in range(8)]
        self.threads += [threading.Thread(target=self.get, args=(web,), daemon=True) for _ in range(4)]
        for thread in self.threads:
            thread.start()

    def write(self, port):
        client = Redis(port, timeout=60.0)
        while not self.ends:
            client.command('INCR', 'n')
            time.sleep(0.002)

    def get(self, port):
        while not self.ends:
            try:
                urllib.request.urlopen('http://127.0.0.1:%d/INCR/web' % port, timeout=60).read()
            except OSError:
                pass
            time.sleep(0.005)

    def end(self):
        self.ends = True
        for thread in self.threads:
            thread.join(60)


class Browser:
    def __init__(self, profile):
        self.program = shutil.which('chromium')
        self.profile = profile

    def run(self, url, *flags):
        words = [self.program, '--headless=new', '--no-sandbox', '--disable-gpu', '--hide-scrollbars', '--no-first-run',
                 '--disable-background-networking', '--user-data-dir=' + self.profile, '--enable-logging=stderr', '--v=0'] + list(flags) + [url]
        done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, timeout=120)
        assert not [line for line in done.stderr.decode(errors='replace').split('\n') if ':CONSOLE' in line]
        return done.stdout.decode(errors='replace')

    def picture(self, url, path, size):
        width, height, is_dark = SIZES[size]
        self.run(url, '--screenshot=' + path, '--window-size=%d,%d' % (width, height), *(['--blink-settings=preferredColorScheme=0'] if is_dark else []))
        assert os.path.getsize(path) >= 10_000, 'no picture %s' % path

    def document(self, url, *flags):
        return self.run(url, '--dump-dom', '--window-size=390,3200', *flags)


def page(admin, path):
    return urllib.request.urlopen('http://127.0.0.1:%d%s' % (admin, path), timeout=10).read().decode()


def check(moment, browser, admin, master, words):
    print('%s: the master is 127.0.0.1:%s' % (moment, master))
    metrics = page(admin, '/metrics')
    done = subprocess.run(['promtool', 'check', 'metrics'], input=metrics.encode(), capture_output=True)
    assert (done.returncode, (done.stdout + done.stderr).strip()) == (0, b'')
    url = 'http://127.0.0.1:%d/' % admin
    for size in SIZES:
        browser.picture(url, os.path.join(OUT, '%s-%s.png' % (moment, size)), size)
    for name, document in (('with scripts', browser.document(url)), ('without scripts', page(admin, '/'))):
        for word in ['127.0.0.1:%s</h1>' % master] + words:
            assert word in document, '%s, %s' % (moment, name)


def overflow(browser, admin, folder):
    """How many pixels the page is wider than a narrow window."""
    frame = os.path.join(folder, 'frame.html')
    body = page(admin, '/')
    body = re.sub(r'<script.*?</script>', '', body, flags=re.S)
    with open(frame, 'w') as file:
        file.write(body + '<script>document.title = "OVER " + (document.documentElement.scrollWidth - window.innerWidth)</script>')
    title = re.search(r'<title>OVER (-?\d+)</title>', browser.document('file://' + frame))
    return int(title.group(1)) if title else None


def test_page_tells_of_full_memory_and_of_a_failover(request, chromium, start_mastergate, tmp_path):
    os.makedirs(OUT, exist_ok=True)
    folder = str(tmp_path)
    cluster = SentinelGroup(folder)
    ports = start_mastergate(cluster.flag)
    admin = ports.admin
    request.addfinalizer(Load(ports.listen, ports.http).end)
    browser = Browser(os.path.join(folder, 'profile'))
    time.sleep(12)
    old = cluster.master()
    check('before', browser, admin, old, ['<header class="serving">'])
    Redis(old).command('CONFIG', 'SET', 'maxmemory', '1')
    wait('the page to turn red', lambda: '<header class="unavailable">' in page(admin, '/'))
    check('full', browser, admin, old, ['Commands have failed or waited for', 'maxmemory', 'Fix:'])
    Redis(old).command('CONFIG', 'SET', 'maxmemory', '0')
    # Before the sentinels agree on it, the page tells of trouble; they are given long for that, so that there is time to look.
    for port in cluster.sentinels:
        Redis(port).command('SENTINEL', 'SET', 'mymaster', 'down-after-milliseconds', '60000')
    cluster.servers[old].kill()
    time.sleep(1)
    check('during', browser, admin, old, ['does not answer'])
    # No shorter: sentinels promote no replica that had been without its master for ten times this long when they noticed.
    for port in cluster.sentinels:
        Redis(port).command('SENTINEL', 'SET', 'mymaster', 'down-after-milliseconds', '7000')
    wait('a new master', lambda: cluster.master() != old)
    wait('the page to show it', lambda: '127.0.0.1:%d</h1>' % cluster.master() in page(admin, '/'))
    time.sleep(8)
    check('after', browser, admin, cluster.master(), ['Serving', ' UTC, ', '+switch-master', 'waited ·'])
    assert overflow(browser, admin, folder) <= 0
