"""The HTTP gateway used by what people use: requests, websockets, msgpack, upstash-redis, curl, httpx over HTTP/2, and h11 as a strict reader.

The packages are installed from PyPI below .build.
"""
import asyncio, json, socket, subprocess, sys

import pytest
from backends import start_server
from environments import libraries

NAMES = ['requests', 'websockets', 'msgpack', 'upstash-redis', 'h11', 'httpx[http2]']
TOKEN, READ_ONLY_TOKEN = 'a token', 'another'


@pytest.fixture
def port(request, start_mastergate, tmp_path):
    sys.path.insert(0, libraries('http-clients', *NAMES))
    return start_mastergate('--upstream', '127.0.0.1:%d' % start_server(tmp_path).port, *getattr(request, 'param', [])).http


@pytest.fixture
def base(port):
    return 'http://127.0.0.1:%d' % port


with_tokens = pytest.mark.parametrize('port', [['--http-token', TOKEN, '--http-read-only-token', READ_ONLY_TOKEN]], ids=['tokens'], indirect=True)


def test_requests(base):
    import msgpack, requests
    session = requests.Session()
    assert session.get(base + '/SET/hello/w%C3%B6rld').json() == {'SET': [True, 'OK']}, 'requests: SET'
    assert session.get(base + '/GET/hello').json() == {'GET': 'wörld'}, 'requests: GET'
    binary = bytes(range(256)) * 100
    session.put(base + '/SET/bin', data=binary)
    assert session.get(base + '/GET/bin.bin').content == binary, 'requests: binary as raw text'
    assert session.get(base + '/GET/bin.bin').headers.get('Content-Encoding') == 'gzip', 'requests: gzip'
    assert msgpack.unpackb(session.get(base + '/GET/bin.msg').content, raw=True) == {b'GET': binary}, 'msgpack: binary'
    session.get(base + '/HSET/h/a/1/b/-9223372036854775808')
    assert msgpack.unpackb(session.get(base + '/HGETALL/h.msg').content) == {'HGETALL': {'a': '1', 'b': '-9223372036854775808'}}, 'msgpack: map'
    first = session.get(base + '/GET/hello')
    again = session.get(base + '/GET/hello', headers={'If-None-Match': first.headers['ETag']})
    assert (again.status_code, again.content) == (304, b''), 'requests: 304'
    assert session.head(base + '/GET/hello').headers['Content-Length'] == str(len(first.content)), 'requests: HEAD'
    with session.get(base + '/SUBSCRIBE/news', stream=True) as stream:
        chunks = stream.raw.stream(decode_content=False)
        assert json.loads(next(chunks)) == {'SUBSCRIBE': ['subscribe', 'news', 1]}, 'requests: subscribe'
        requests.get(base + '/PUBLISH/news/today')
        assert json.loads(next(chunks)) == {'SUBSCRIBE': ['message', 'news', 'today']}, 'requests: message'


def test_websockets(port):
    import websockets

    async def talk():
        async with websockets.connect('ws://127.0.0.1:%d/.json' % port) as client:
            for command in (['SET', 'k', 'ü' * 70000], ['STRLEN', 'k'], ['GET', 'k'], ['SUBSCRIBE', 'c']):
                await client.send(json.dumps(command))
            assert json.loads(await client.recv()) == {'SET': [True, 'OK']}, 'websockets: SET'
            assert json.loads(await client.recv()) == {'STRLEN': 140000}, 'websockets: STRLEN'
            assert json.loads(await client.recv()) == {'GET': 'ü' * 70000}, 'websockets: large'
            assert json.loads(await client.recv()) == {'SUBSCRIBE': ['subscribe', 'c', 1]}, 'websockets: SUBSCRIBE'
            await client.send(iter(['["PUBL', 'ISH","c",', '"hi"]']))
            replies = sorted([await client.recv(), await client.recv()])
            assert replies == ['{"PUBLISH":1}', '{"SUBSCRIBE":["message","c","hi"]}'], 'websockets: fragments, and a message'
            await (await client.ping())
        assert client.close_code == 1000, 'websockets: close'
        async with websockets.connect('ws://127.0.0.1:%d/.raw' % port) as client:
            await client.send(b'*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$2\r\n\xff\x00\r\n*2\r\n$3\r\nGET\r\n$1\r\nb\r\n')
            assert [await client.recv(), await client.recv()] == ['+OK\r\n', b'$2\r\n\xff\x00\r\n'], 'websockets: raw'
    asyncio.run(talk())


@with_tokens
def test_upstash(base):
    from upstash_redis import Redis
    redis = Redis(url=base, token=TOKEN)
    assert (redis.set('u', 'v"ü\n'), redis.get('u'), redis.get('none')) == (True, 'v"ü\n', None), 'upstash-redis: SET, GET'
    assert (redis.hset('uh', values={'a': '1', 'b': '2'}), redis.hgetall('uh')) == (2, {'a': '1', 'b': '2'}), 'upstash-redis: hash'
    pipeline = redis.pipeline()
    pipeline.set('n', 1).incr('n').lpush('ul', 'a', 'b').lrange('ul', 0, -1)
    assert pipeline.exec() == [True, 2, 2, ['b', 'a']], 'upstash-redis: pipeline'
    transaction = redis.multi()
    transaction.incr('n').get('n')
    assert transaction.exec() == [3, '3'], 'upstash-redis: transaction'
    with pytest.raises(Exception, match='NOPERM'):
        Redis(url=base, token=READ_ONLY_TOKEN).set('u', 'x')


@with_tokens
def test_curl(base):
    def curl(*arguments):
        return subprocess.run(['curl', '-s', '--max-time', '10', *arguments], capture_output=True, check=True).stdout
    assert curl('-H', 'Authorization: Bearer ' + TOKEN, '-d', '[["SET","a",1],["GET","a"]]', base + '/pipeline') == b'[{"result":"OK"},{"result":"1"}]', 'curl: pipeline'
    assert curl('-T', __file__, base + '/SET/file', '-H', 'Authorization: Bearer ' + TOKEN) == b'{"result":"OK"}', 'curl: upload'
    assert curl('--compressed', base + '/GET/file.txt', '-u', ':' + TOKEN, '-H', 'Authorization: Bearer ' + TOKEN)[:10] != b'', 'curl: compressed'


def test_httpx(base):
    """HTTP/2 by prior knowledge, as the library h2 reads and writes it."""
    import httpx

    async def talk():
        async with httpx.AsyncClient(http1=False, http2=True, timeout=20) as client:
            answer = await client.get(base + '/SET/two/v%C3%A9')
            assert (answer.http_version, answer.json()) == ('HTTP/2', {'SET': [True, 'OK']}), 'httpx: protocol'
            binary = bytes(range(256)) * 20000
            assert (await client.put(base + '/SET/binary2', content=binary)).status_code == 200, 'httpx: upload'
            assert (await client.get(base + '/GET/binary2.bin')).content == binary, 'httpx: download'

            async def pieces():
                for start in range(0, len(binary), 100000):
                    yield binary[start:start + 100000]

            assert (await client.put(base + '/SET/binary3', content=pieces())).json() == {'SET': [True, 'OK']}, 'httpx: upload of unknown length'
            assert (await client.get(base + '/STRLEN/binary3')).json() == {'STRLEN': len(binary)}, 'httpx: length'
            answers = await asyncio.gather(*(client.get(base + '/ECHO/%d' % number) for number in range(300)))
            assert [answer.json()['ECHO'] for answer in answers] == [str(number) for number in range(300)], 'httpx: 300 at once'
            assert (await client.head(base + '/GET/two')).content == b'', 'httpx: HEAD'
            async with client.stream('GET', base + '/SUBSCRIBE/two', headers={'Accept': 'text/event-stream'}) as stream:
                lines = stream.aiter_lines()
                assert [await anext(lines), await anext(lines), await anext(lines)] == ['event: subscribe', 'data: {"SUBSCRIBE":["subscribe","two",1]}', ''], 'httpx: subscribe'
                await client.get(base + '/PUBLISH/two/hi')
                assert [await anext(lines), await anext(lines)] == ['event: message', 'data: {"SUBSCRIBE":["message","two","hi"]}'], 'httpx: message'
            assert (await client.get(base + '/PING')).json() == {'PING': [True, 'PONG']}, 'httpx: afterwards'

    asyncio.run(talk())


def test_h11(port, base):
    """Every response of a pipeline, by the book."""
    import h11, requests
    requests.get(base + '/SET/hello/world')
    requests.put(base + '/SET/bin', data=bytes(range(256)) * 100)
    targets = ['/PING', '/GET/none.txt', '/GET/hello.raw', '/nosuch', '/SELECT/1', '/GET/bin.bin', '/LRANGE/none/0/-1.txt', '/']
    reader = h11.Connection(our_role=h11.CLIENT)
    client = socket.create_connection(('127.0.0.1', port), 5)
    for method in ('GET', 'HEAD', 'OPTIONS', 'DELETE'):
        for target in targets:
            client.sendall(reader.send(h11.Request(method=method, target=target, headers=[('Host', 'x'), ('Accept-Encoding', 'gzip')])) + (reader.send(h11.EndOfMessage()) or b''))
            while type(event := reader.next_event()) is not h11.EndOfMessage:
                if event is h11.NEED_DATA:
                    reader.receive_data(client.recv(1 << 16))
            reader.start_next_cycle()
    assert reader.states == {h11.CLIENT: h11.IDLE, h11.SERVER: h11.IDLE} and not reader.trailing_data[0]
