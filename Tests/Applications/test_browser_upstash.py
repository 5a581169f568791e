"""A web page that speaks to the gateway as the JavaScript SDK of Upstash does (@upstash/redis), in a real browser.

Chromium opens a page of another port, which http.cors_origins names. With every field that the SDK sends by default, and thus behind real
preflights, it runs commands, pipelines and transactions, whose answers are in base64, and follows channels by fetch and a reader; over HTTP/1.1
and over TLS with HTTP/2.
"""
import http.server, json, threading

from backends import start_server
from blocking_redis import Redis
from programs import free_ports
from test_browser import tls_flags

TOKEN = 'a-token'
PATHS = ('/', '/pipeline', '/multi-exec', '/subscribe/%s', '/psubscribe/%s*')

PAGE = r'''<!doctype html><title>x</title><script>
const rest = (ms, word) => new Promise(done => setTimeout(() => done(word), ms));
const text = value => new TextDecoder('utf-8', {fatal: true}).decode(Uint8Array.from(atob(value), letter => letter.charCodeAt(0)));
// Each string is in base64, but for an OK that is the whole result.
const element = value => typeof value === 'string' ? text(value) : Array.isArray(value) ? value.map(element) : value;
const decoded = answer => 'error' in answer ? answer : answer.result === 'OK' ? 'OK' : element(answer.result);

class Client {
  constructor(base, token) { Object.assign(this, {base, token, mark: '', marks: new Set()}); }

  fetch(path, body, fields, signal) {
    return fetch(this.base + path, {method: 'POST', cache: 'no-store', keepalive: true, signal, body: JSON.stringify(body), headers: {
      'Content-Type': 'application/json', authorization: 'Bearer ' + this.token, 'Upstash-Encoding': 'base64', 'Upstash-Telemetry-Runtime': 'node@undefined',
      'Upstash-Telemetry-Platform': 'unknown', 'Upstash-Telemetry-Sdk': '@upstash/redis@v1.35.0', 'upstash-sync-token': this.mark, ...fields}});
  }

  // The value, a list of them, or the status and the error.
  async call(path, body, fields) {
    try {
      const response = await this.fetch(path, body, fields), answer = JSON.parse(await response.text());
      if (!response.ok) return [response.status, answer.error];
      this.mark = response.headers.get('upstash-sync-token') ?? '';
      this.marks.add(this.mark);
      return Array.isArray(answer) ? answer.map(decoded) : decoded(answer);
    } catch (error) { return String(error); }
  }

  // What the first two events of a channel say, the second after `publish`.
  async follow(path, publish) {
    const control = new AbortController(), heard = [];
    const listen = async () => {
      const response = await this.fetch(path, [], {Accept: 'text/event-stream', 'Cache-Control': 'no-cache', Connection: 'keep-alive'}, control.signal);
      if (!response.ok) return [response.status, await response.text()];
      const reader = response.body.getReader(), decoder = new TextDecoder();
      while (heard.length < 2) {
        const {value, done} = await reader.read();
        if (done) return [...heard, 'ended'];
        const lines = decoder.decode(value).split('\n').filter(line => line.startsWith('data: '));
        heard.push(...lines.map(line => line.slice(6)));
        if (lines.length && heard.length === 1) await publish();
      }
      return heard;
    };
    const result = await Promise.race([listen().catch(String), rest(5000, 'silence')]);
    control.abort();
    return result;
  }
}

async function everything(base, token, key) {
  const client = new Client(base, token), stranger = new Client(base, 'another'), found = {};
  found.set = await client.call('/', ['SET', key, 'w\u00f6rld \u2603 \ud83d\ude00']);
  found.get = await client.call('/', ['GET', key]);
  found.none = await client.call('/', ['GET', key + ':none']);
  found.type = await client.call('/', ['TYPE', key]);
  found.number = await client.call('/', ['INCRBY', key + ':number', 41]);
  found.again = await client.call('/', ['INCR', key + ':number'], {'Upstash-Telemetry-Retry': '1'});
  found.wrong = await client.call('/', ['LPUSH', key, 'x']);
  found.pipeline = await client.call('/pipeline', [['SET', key + ':json', '{"a":[1,"OK"]}'], ['GET', key + ':json'], ['HSET', key + ':hash', 'f', 'OK', 'g', '2'],
    ['HGETALL', key + ':hash'], ['LPUSH', key, 'x'], ['EVAL', 'return {1, {"a", {"b"}}, false}', 0], ['PING']]);
  found.transaction = await client.call('/multi-exec', [['INCR', key + ':number'], ['MGET', key + ':number', key + ':none'], ['SET', key + ':last', '1']]);
  found.channel = await client.follow('/subscribe/' + key, () => client.call('/', ['PUBLISH', key, JSON.stringify({word: 'a,b'})]));
  found.pattern = await client.follow('/psubscribe/' + key + '*', () => client.call('/pipeline', [['PUBLISH', key + '1', '"x"']]));
  found.token = await stranger.call('/', ['GET', key]);
  found.marks = client.marks.size > 0 && !client.marks.has('');
  // What many write by hand: a browser says Content-Length: 0 then, and that is no argument.
  found.bare = await fetch(base + '/incr/' + key + ':bare', {method: 'POST', headers: {Authorization: 'Bearer ' + token}}).then(response => response.json()).catch(String);
  // Without a preflight, and with the token where no field is needed for it.
  await fetch(base + '/set/' + key + ':simple?_token=' + token, {method: 'POST', mode: 'no-cors', body: '1'}).catch(() => 0);
  return found;
}
</script>'''

WRONG_TYPE = 'WRONGTYPE Operation against a key holding the wrong kind of value'


def expected(key):
    return {
        'set': 'OK', 'get': 'wörld ☃ 😀', 'none': None, 'type': 'string', 'number': 41, 'again': 42, 'wrong': [400, WRONG_TYPE],
        'pipeline': ['OK', '{"a":[1,"OK"]}', 2, ['f', 'OK', 'g', '2'], {'error': WRONG_TYPE}, [1, ['a', ['b']], None], 'PONG'],
        'transaction': [43, ['43', None], 'OK'], 'channel': ['subscribe,%s,1' % key, 'message,%s,{"word":"a,b"}' % key],
        'pattern': ['psubscribe,%s*,1' % key, 'pmessage,%s*,%s1,"x"' % (key, key)], 'marks': True, 'bare': {'result': 1},
    }


class Site(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header('Content-Type', 'text/html; charset=utf-8')
        self.end_headers()
        self.wfile.write(PAGE.encode())

    def log_message(self, *_):
        pass


def visit(browser, redis, origin, base, key):
    """What a page of `origin` finds at `base`; the keys and the paths of the preflights that it leaves."""
    session, context = browser.open(origin + '/')
    browser.call('Network.enable', session)
    browser.preflights = []
    found = browser.evaluate(session, 'everything(%s)' % ', '.join(json.dumps(word) for word in (base, TOKEN, key)))
    browser.close(context)
    return found, redis.command('KEYS', key + '*'), browser.preflights


def test_sdk_works_from_a_page_that_may_and_from_no_other(browser, start_mastergate, tmp_path):
    port = start_server(tmp_path).port
    secure, named, other = free_ports(3)
    plain = start_mastergate('--upstream', '127.0.0.1:%d' % port, '--http-token', TOKEN, '--http-cors-origins', 'http://127.0.0.1:%d' % named, *tls_flags(tmp_path, secure)).http
    for site in (named, other):
        threading.Thread(target=http.server.ThreadingHTTPServer(('127.0.0.1', site), Site).serve_forever, daemon=True).start()
    redis = Redis(port)
    for name, base in (('plain', 'http://127.0.0.1:%d' % plain), ('secure', 'https://127.0.0.1:%d' % secure)):
        found, keys, preflights = visit(browser, redis, 'http://127.0.0.1:%d' % named, base, name)
        assert found.pop('token')[0] == 401
        assert found == expected(name)
        assert name + ':simple' in keys, 'a request without a preflight has written nothing, so that of a stranger proves nothing'
        assert {path.replace('%s', name) for path in PATHS} <= set(preflights)
        found, keys, _ = visit(browser, redis, 'http://127.0.0.1:%d' % other, base, 'stranger')
        assert not found.pop('marks') and not keys
        assert all(value == 'TypeError: Failed to fetch' for value in found.values()), found
