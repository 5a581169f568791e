"""What web pages can do to the gateway, tried in a real browser.

A Redis and gateways run here, and headless Chromium opens pages of other origins: another port, another host name, a name of a stranger,
and that stranger's name led to the gateway's own address (DNS rebinding). Each page tries to read (fetch, XMLHttpRequest, EventSource,
WebSocket, a frame), to write (fetch without CORS, forms, pictures, style sheets, beacons, prefetches, new windows, WebSocket) and to load
answers as scripts (JSONP).
"""
import base64, json, os, re, shutil, socket, struct, subprocess, threading, time

import pytest
from backends import start_server
from blocking_redis import Redis
from programs import free_port

STRANGER = 'evil.example'
HERE = 'http://127.0.0.1:%d'

# Runs in the page. `read` is all that it has got to see; what it has written, Redis tells.
ATTACK = r'''
async function attack(base, tag) {
  const read = [], rest = ms => new Promise(done => setTimeout(done, ms));
  const get = async (name, work) => { try { const text = await Promise.race([work(), rest(2000)]); if (text && String(text).includes('topsecret')) read.push(name); } catch (error) {} };
  const add = (tag, fields) => { const element = Object.assign(document.createElement(tag), fields); document.body.append(element); return element; };
  const socket = base.replace('http', 'ws') + '/.json';
  await get('fetch', async () => (await fetch(base + '/GET/secret')).text());
  await get('fetch of a batch', async () => (await fetch(base + '/pipeline', {method: 'POST', body: '[["GET","secret"]]'})).text());
  await get('fetch without CORS', async () => (await fetch(base + '/GET/secret', {mode: 'no-cors'})).text());
  await get('XMLHttpRequest', () => new Promise((done, failed) => {
    const request = new XMLHttpRequest(); request.open('GET', base + '/GET/secret'); request.onload = () => done(request.responseText); request.onerror = failed; request.send(); }));
  await get('JSONP', () => new Promise((done, failed) => {
    window.take = reply => done(JSON.stringify(reply)); add('script', {src: base + '/GET/secret?callback=take', onerror: failed, onload: () => setTimeout(failed, 200)}); }));
  await get('script', () => new Promise((done, failed) => {
    window.onerror = text => done(text); add('script', {src: base + '/GET/secret.js', onerror: failed, onload: () => setTimeout(failed, 200)}); }));
  await get('frame', () => new Promise((done, failed) => {
    const frame = add('iframe', {src: base + '/GET/secret.html'}); frame.onload = () => { try { done(frame.contentDocument.body.innerText); } catch (error) { failed(error); } }; }));
  await get('EventSource', () => new Promise((done, failed) => {
    const source = new EventSource(base + '/XREAD/STREAMS/stream/0'); source.onmessage = event => { source.close(); done(event.data); }; source.onerror = () => { source.close(); failed(); }; }));
  await get('WebSocket', () => new Promise((done, failed) => {
    const client = new WebSocket(socket); client.onopen = () => { client.send(JSON.stringify(['SET', tag + 'websocket', '1'])); client.send('["GET","secret"]'); };
    client.onmessage = event => { if (event.data.includes('GET')) done(event.data); }; client.onerror = failed; }));
  const write = name => '/SET/' + tag + name + '/1';
  const body = name => 'SET/' + tag + name + '/1';
  const quiet = async work => { try { await work(); } catch (error) {} };
  await quiet(() => fetch(base + '/', {method: 'POST', mode: 'no-cors', body: body('fetch')}));
  await quiet(() => fetch(base + '/', {method: 'POST', body: body('fetch-cors')}));
  await quiet(() => fetch(base + '/SET/' + tag + 'put', {method: 'PUT', body: '1'}));
  await quiet(() => fetch(base + '/', {method: 'POST', mode: 'no-cors', body: JSON.stringify(['SET', tag + 'json', '1'])}));
  await quiet(() => fetch(base + '/multi-exec', {method: 'POST', mode: 'no-cors', body: JSON.stringify([['SET', tag + 'batch', '1']])}));
  await quiet(() => fetch(base + write('get'), {mode: 'no-cors', referrerPolicy: 'no-referrer'}));
  await quiet(() => navigator.sendBeacon(base + '/', body('beacon')));
  add('img', {src: base + write('picture')});
  add('link', {rel: 'stylesheet', href: base + write('style')});
  add('link', {rel: 'prefetch', href: base + write('prefetch')});
  add('script', {src: base + write('script')});
  add('video', {src: base + write('video')});
  add('object', {data: base + write('object')});
  add('iframe', {src: base + write('frame')});
  add('iframe', {name: 'target'});
  const form = add('form', {method: 'POST', enctype: 'text/plain', action: base + '/', target: 'target'});
  form.append(Object.assign(document.createElement('input'), {name: body('form') + '?', value: 'x'}));
  form.submit();
  const sandboxed = add('iframe', {srcdoc: '<script>fetch(' + JSON.stringify(base + write('sandbox')) + ', {mode: "no-cors"})<\/script>'});
  sandboxed.sandbox = 'allow-scripts';
  sandboxed.srcdoc += ' ';
  window.open(base + write('window'));
  await rest(1500);
  return read;
}
'''

# Runs in a page of the gateway: so many EventSources at once. What each has heard, and by which protocol the page speaks.
LISTEN = r'''
async function listen(count) {
  window.heard = Array.from({length: count}, () => []);
  window.sources = heard.map((list, index) => { const source = new EventSource('/SUBSCRIBE/c' + index); source.onmessage = event => list.push(event.data); return source; });
  const rest = ms => new Promise(done => setTimeout(done, ms));
  for (let round = 0; round < 50 && sources.some(source => source.readyState !== 1); round++) await rest(100);
  return sources.filter(source => source.readyState === 1).length;
}
async function others() {
  const text = await Promise.race([fetch('/PING').then(answer => answer.text()), new Promise(done => setTimeout(() => done('none'), 3000))]);
  const entry = performance.getEntriesByType('resource').find(entry => entry.name.endsWith('/PING'));
  const client = new WebSocket(location.origin.replace('http', 'ws') + '/.json');
  const reply = await Promise.race([new Promise((done, failed) => { client.onopen = () => client.send('["PING"]'); client.onmessage = event => done(event.data); client.onerror = () => done('refused'); }),
                                    new Promise(done => setTimeout(() => done('none'), 3000))]);
  return [text, entry ? entry.nextHopProtocol : '', reply];
}
'''


class DevTools:
    """A browser, told what to do over its DevTools protocol (https://chromedevtools.github.io/devtools-protocol/)."""

    def __init__(self, profile):
        words = [shutil.which('chromium'), '--headless=new', '--no-sandbox', '--ignore-certificate-errors', '--disable-gpu', '--no-first-run', '--disable-background-networking', '--disable-popup-blocking',
                 # What a browser forbids pages on its own is not what is tried here.
                 '--disable-features=LocalNetworkAccessChecks,BlockInsecurePrivateNetworkRequests,PrivateNetworkAccessRespectPreflightResults,HttpsUpgrades',
                 '--host-resolver-rules=MAP %s 127.0.0.1' % STRANGER, '--user-data-dir=' + profile, '--remote-debugging-port=0', 'about:blank']
        self.process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        address = None
        for line in self.process.stderr:
            found = re.search(rb'DevTools listening on ws://127\.0\.0\.1:(\d+)(\S+)', line)
            if found:
                address = int(found.group(1)), found.group(2).decode()
                break
        assert address, 'Chromium does not start'
        threading.Thread(target=self.process.stderr.read, daemon=True).start()
        self.socket = socket.create_connection(('127.0.0.1', address[0]), 60)
        key = base64.b64encode(os.urandom(16)).decode()
        self.socket.sendall(('GET %s HTTP/1.1\r\nHost: 127.0.0.1\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: %s\r\n\r\n' % (address[1], key)).encode())
        self.stream = self.socket.makefile('rb')
        while self.stream.readline().strip():
            pass
        self.count = 0
        self.pages = {}
        # The paths of the preflights that it has sent, once Network.enable is called.
        self.preflights = []

    def end(self):
        self.process.terminate()
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()

    def send(self, method, session=None, **parameters):
        self.count += 1
        message = dict(id=self.count, method=method, params=parameters)
        if session:
            message['sessionId'] = session
        payload = json.dumps(message).encode()
        size = len(payload)
        head = bytes([0x81, 0x80 | size]) if size < 126 else b'\x81\xfe' + struct.pack('>H', size) if size < 65536 else b'\x81\xff' + struct.pack('>Q', size)
        self.socket.sendall(head + b'\0\0\0\0' + payload)
        return self.count

    def receive(self):
        """The next message; requests for pages of ours are answered on the way."""
        text = b''
        while True:
            first, size = self.stream.read(2)
            size &= 127
            if size == 126:
                size = struct.unpack('>H', self.stream.read(2))[0]
            elif size == 127:
                size = struct.unpack('>Q', self.stream.read(8))[0]
            text += self.stream.read(size)
            if first & 0x80:
                break
        message = json.loads(text)
        if message.get('method') == 'Network.requestWillBeSent' and message['params']['initiator']['type'] == 'preflight':
            self.preflights.append('/' + message['params']['request']['url'].split('/', 3)[3])
        if message.get('method') == 'Fetch.requestPaused':
            request = message['params']
            body = self.pages.get(request['request']['url'])
            if body is None:
                self.send('Fetch.continueRequest', message['sessionId'], requestId=request['requestId'])
            else:
                self.send('Fetch.fulfillRequest', message['sessionId'], requestId=request['requestId'], responseCode=200,
                          responseHeaders=[dict(name='Content-Type', value='text/html')], body=base64.b64encode(body.encode()).decode())
        return message

    def call(self, method, session=None, **parameters):
        number = self.send(method, session, **parameters)
        while True:
            message = self.receive()
            if message.get('id') == number:
                if 'error' in message:
                    raise RuntimeError('%s: %s' % (method, message['error']))
                return message['result']

    def open(self, url, html=None, isolated=True):
        """A new page at `url`: `html`, or what the server has there."""
        context = self.call('Target.createBrowserContext')['browserContextId']
        target = self.call('Target.createTarget', url='about:blank', browserContextId=context)['targetId']
        session = self.call('Target.attachToTarget', targetId=target, flatten=True)['sessionId']
        self.call('Page.enable', session)
        self.call('Runtime.enable', session)
        if html is not None:
            self.pages[url] = html
            self.call('Fetch.enable', session, patterns=[dict(urlPattern=url)])
        self.call('Page.navigate', session, url=url)
        while self.receive().get('method') != 'Page.loadEventFired':
            pass
        return session, context

    def evaluate(self, session, expression):
        result = self.call('Runtime.evaluate', session, expression=expression, awaitPromise=True, returnByValue=True)
        if 'exceptionDetails' in result:
            raise RuntimeError(str(result['exceptionDetails'])[:400])
        return result['result'].get('value')

    def close(self, context):
        self.call('Target.disposeBrowserContext', browserContextId=context)


def attack(browser, redis, origin, base, tag):
    """What a page of `origin` has read from `base`, and what it has written there."""
    session, context = browser.open(origin + '/page', '<!doctype html><title>x</title><body><script>%s</script>' % ATTACK)
    place = browser.evaluate(session, 'location.origin')
    assert place == origin
    read = browser.evaluate(session, 'attack(%s, %s)' % (json.dumps(base), json.dumps(tag)))
    browser.close(context)
    written = sorted(key[len(tag):] for key in redis.command('KEYS', tag + '*'))
    return set(read), set(written)


def listen(browser, redis, origin, expected):
    """A page of `origin` listens to ten channels; as many as `expected` of them are heard."""
    session, context = browser.open(origin + '/page', '<!doctype html><title>x</title><body><script>%s</script>' % LISTEN)
    opened = browser.evaluate(session, 'listen(10)')
    for number in range(10):
        redis.command('PUBLISH', 'c%d' % number, 'word-%d' % number)
    time.sleep(1)
    heard = browser.evaluate(session, 'heard.filter((list, index) => list.some(text => text.includes("word-" + index))).length')
    others = browser.evaluate(session, 'others()') if expected == 10 else None
    browser.close(context)
    assert (opened, heard) == (expected, expected)
    assert expected < 10 or others == ['{"PING":[true,"PONG"]}', 'h2', '{"PING":[true,"PONG"]}'], 'a fetch, its protocol and a WebSocket beside them'


def tls_flags(folder, port):
    certificate, key = os.path.join(folder, 'tls.crt'), os.path.join(folder, 'tls.key')
    subprocess.run(['openssl', 'req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-keyout', key, '-out', certificate, '-days', '2', '-subj', '/CN=localhost',
                    '-addext', 'subjectAltName=IP:127.0.0.1'], check=True)
    return ['--http-tls-address', '127.0.0.1:%d' % port, '--http-tls-cert', certificate, '--http-tls-key', key]


@pytest.fixture
def redis(tmp_path):
    redis = Redis(start_server(tmp_path).port)
    redis.command('SET', 'secret', 'topsecret')
    redis.command('XADD', 'stream', '*', 'f', 'topsecret')
    return redis


@pytest.fixture
def gateway(start_mastergate, redis):
    """Starts one with these flags, and returns its port."""
    return lambda *flags: start_mastergate('--upstream', '%s:%d' % redis.socket.getpeername(), *flags).http


def test_pages_that_may_do_nothing(browser, redis, gateway):
    """Those of another port, of another name, of a stranger, and of a stranger whose name leads here."""
    other = free_port()
    own, named = gateway('--http-jsonp', 'true'), gateway('--http-cors-origins', HERE % other)
    for name, origin, base in (('port', HERE % other, HERE % own), ('name', 'http://localhost:%d' % other, HERE % own), ('reverse', HERE % other, 'http://localhost:%d' % own),
                               ('stranger', 'http://%s:%d' % (STRANGER, other), HERE % own), ('rebinding', 'http://%s:%d' % (STRANGER, own), 'http://%s:%d' % (STRANGER, own)),
                               ('unnamed', 'http://localhost:%d' % other, HERE % named)):
        assert attack(browser, redis, origin, base, name + ':') == (set(), set()), name


def test_own_page_and_named_page_are_served(browser, redis, gateway):
    other = free_port()
    own, named = gateway('--http-jsonp', 'true'), gateway('--http-cors-origins', HERE % other)
    for name, origin, base, expected in (('own', HERE % own, HERE % own, {'fetch', 'fetch of a batch', 'XMLHttpRequest', 'EventSource', 'WebSocket', 'JSONP'}),
                                         ('named', HERE % other, HERE % named, {'fetch', 'fetch of a batch', 'XMLHttpRequest', 'EventSource', 'WebSocket'})):
        read, written = attack(browser, redis, origin, base, name + ':')
        assert expected <= read and {'fetch-cors', 'put', 'websocket'} <= written, name


def test_the_same_tries_get_through_where_nothing_holds_them_back(browser, redis, gateway):
    read, written = attack(browser, redis, 'http://%s:%d' % (STRANGER, free_port()), HERE % gateway('--http-dialect', 'webdis', '--http-cors-origins', '*'), 'webdis:')
    assert {'fetch', 'XMLHttpRequest', 'JSONP', 'WebSocket'} <= read
    assert {'fetch', 'form', 'picture', 'beacon', 'frame', 'script', 'style', 'window', 'sandbox'} <= written


def test_page_listens_to_more_than_six_streams_by_http2(browser, redis, gateway, tmp_path):
    secure = free_port()
    plain = gateway(*tls_flags(tmp_path, secure))
    listen(browser, redis, 'https://127.0.0.1:%d' % secure, 10)
    listen(browser, redis, HERE % plain, 6)


def test_stored_page_shows_its_style_and_image_and_writes_nothing(browser, redis, gateway):
    redis.command('SET', 'style', 'p { color: rgb(1, 2, 3) }')
    redis.command('SET', 'logo', '<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"/>')
    redis.command('SET', 'page', '<link rel="stylesheet" href="style.css"><p style="width: 5px">x</p><img src="logo?type=image/svg%2Bxml">'
                                 '<script>fetch("/SET/stored:script/1")</script><img src="/SET/stored:picture/1"><link rel="stylesheet" href="/SET/stored:style/1">'
                                 '<img src="/SET/stored:secretly/1" referrerpolicy="no-referrer" crossorigin><a href="/SET/stored:link/1">x</a>')
    session, context = browser.open('%s/GET/page.html' % (HERE % gateway('--http-jsonp', 'true')))
    style = 'getComputedStyle(document.querySelector("p"))'
    shown = browser.evaluate(session, '[%s.color, %s.width, document.images[0].naturalWidth]' % (style, style))
    browser.evaluate(session, 'document.links[0].click()')
    time.sleep(1)
    browser.close(context)
    assert (shown, redis.command('KEYS', 'stored:*')) == (['rgb(1, 2, 3)', '5px', 7], [])


def test_listed_page_shows_an_image(browser, redis, gateway):
    other = free_port()
    redis.command('SET', 'logo', '<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"/>')
    image = '<img src="%s/GET/logo?type=image/svg%%2Bxml">' % (HERE % gateway('--http-cors-origins', HERE % other))
    session, context = browser.open(HERE % other + '/page', image)
    width = browser.evaluate(session, 'document.images[0].naturalWidth')
    browser.close(context)
    assert width == 7
