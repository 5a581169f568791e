"""The HTTP gateway behind nginx, Caddy, Varnish and Apache, those of them that are installed, as the guides HTTP.md and ServingHTTP.md set them up.

Each is started on a free loopback port before one Mastergate with http.base_path: /redis, and must hand on commands, keys with %2F,
streams of events at once, WebSockets, and what writes each time.
"""
import base64, http.client, json, os, shutil, signal, socket, subprocess, tempfile, time

import pytest
from backends import start_server
from programs import free_port
from waiting import wait_for

LOGIN = 'Basic ' + base64.b64encode(b':s3cret').decode()
# The one address that http.forwarded_allow admits, and another. The web servers have 127.0.0.1.
CLIENT, STRANGER = ('127.0.0.2', 0), ('127.0.0.3', 0)

NGINX = """
daemon off; pid %(folder)s/nginx.pid; error_log %(folder)s/nginx.log; worker_processes 1; %(user)s
events {}
http {
    access_log off; client_body_temp_path %(folder)s/a; proxy_temp_path %(folder)s/b; fastcgi_temp_path %(folder)s/c; uwsgi_temp_path %(folder)s/d; scgi_temp_path %(folder)s/e;
    map $http_upgrade $connection_upgrade { default upgrade; '' ''; }
    upstream mastergate { server 127.0.0.1:%(upstream)d; keepalive 32; }
    server {
        listen 127.0.0.1:%(port)d;
        location /redis/ {
            proxy_pass http://mastergate;
            proxy_http_version 1.1;
            proxy_set_header Host $http_host;
            proxy_set_header Upgrade $http_upgrade;
            proxy_set_header Connection $connection_upgrade;
            proxy_set_header X-Forwarded-For $remote_addr;
            proxy_read_timeout 1h;
            client_max_body_size 128m;
        }
    }
}
"""

CADDY = """
{
    admin off
    auto_https off
}
http://:%(port)d {
    bind 127.0.0.1
    reverse_proxy /redis/* 127.0.0.1:%(upstream)d {
        flush_interval -1
    }
}
"""

VARNISH = """
vcl 4.1;
backend mastergate { .host = "127.0.0.1"; .port = "%(upstream)d"; .first_byte_timeout = 1h; .between_bytes_timeout = 1h; }
sub vcl_recv {
    if (req.http.Upgrade ~ "(?i)websocket" || req.http.Accept ~ "text/event-stream") { return (pipe); }
}
sub vcl_pipe {
    if (req.http.Upgrade) { set bereq.http.Upgrade = req.http.Upgrade; set bereq.http.Connection = req.http.Connection; }
}
"""

APACHE = """
ServerRoot %(folder)s
ServerName localhost
PidFile %(folder)s/apache.pid
ErrorLog %(folder)s/apache.log
DefaultRuntimeDir %(folder)s
Mutex file:%(folder)s default
Listen 127.0.0.1:%(port)d
%(user)s
LoadModule mpm_event_module %(modules)s/mod_mpm_event.so
LoadModule authz_core_module %(modules)s/mod_authz_core.so
LoadModule proxy_module %(modules)s/mod_proxy.so
LoadModule proxy_http_module %(modules)s/mod_proxy_http.so
AllowEncodedSlashes NoDecode
ProxyPreserveHost On
ProxyTimeout 3600
ProxyPass /redis/ http://127.0.0.1:%(upstream)d/redis/ nocanon flushpackets=on upgrade=websocket
"""

# The file of each, and its command.
FRONTS = {
    'nginx': (NGINX, 'nginx -c %(folder)s/configuration'),
    'caddy': (CADDY, 'caddy run --adapter caddyfile --config %(folder)s/configuration'),
    'varnishd': (VARNISH, 'varnishd -F -f %(folder)s/configuration -a 127.0.0.1:%(port)d -n %(folder)s/v -s malloc,16m -T none -p feature=+http2'),
    'apache2': (APACHE, 'apache2 -D FOREGROUND -f %(folder)s/configuration'),
}
# Whom they run as, if root starts them.
USERS = {'nginx': 'user root;', 'apache2': 'User www-data\nGroup www-data'}


@pytest.fixture
def direct(start_mastergate, tmp_path):
    return start_mastergate('--upstream', '127.0.0.1:%d' % start_server(tmp_path).port, '--http-base-path', '/redis', '--http-password', 's3cret',
                            '--http-trusted-proxies', '127.0.0.1', '--http-forwarded-header', 'x-forwarded-for', '--http-forwarded-allow', CLIENT[0]).http


@pytest.fixture(params=FRONTS)
def port(request, direct):
    """That of the web server."""
    if not shutil.which(request.param):
        pytest.skip('%s is not installed' % request.param)
    text, command = FRONTS[request.param]
    # Other users cannot enter the folders of pytest.
    with tempfile.TemporaryDirectory(prefix='front-ends') as folder:
        os.chmod(folder, 0o755)
        values = dict(folder=folder, port=free_port(), upstream=direct, modules='/usr/lib/apache2/modules', user='' if os.getuid() else USERS.get(request.param))
        with open(folder + '/configuration', 'w') as file:
            file.write(text % values)
        process = subprocess.Popen((command % values).split(), start_new_session=True)
        try:
            wait_for(values['port'])
            yield values['port']
        finally:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()


def ask(port, method, path, body=None, source=CLIENT, **fields):
    connection = http.client.HTTPConnection('127.0.0.1', port, timeout=10, source_address=source)
    fields.setdefault('Authorization', LOGIN)
    connection.request(method, path, body, {name.replace('_', '-'): value for name, value in fields.items()})
    response = connection.getresponse()
    return response.status, response.read().decode()


def receive(link, wanted, seconds=10):
    """What has come once it holds `wanted`; whatever it is after so long."""
    link.settimeout(.2)
    found, end = b'', time.time() + seconds
    while wanted not in found and time.time() < end:
        try:
            part = link.recv(65536)
            if not part:
                break
            found += part
        except socket.timeout:
            pass
    return found


def test_web_server_hands_everything_on(port, direct):
    assert ask(port, 'GET', '/redis/SET/a%2Fb%20c/1')[1] == '{"SET":[true,"OK"]}', 'a command'
    assert ask(direct, 'GET', '/redis/KEYS/*')[1] == '{"KEYS":["a/b c"]}', '%2F stays in a key'
    assert [ask(port, 'GET', '/redis/INCR/n')[1] for _ in range(3)] == ['{"INCR":%d}' % number for number in (1, 2, 3)], 'what writes runs each time'
    assert [ask(direct, 'GET', '/redis/SET/v/%d' % number) and ask(port, 'GET', '/redis/GET/v')[1] for number in (1, 2)] == ['{"GET":"1"}', '{"GET":"2"}'], 'a read is never stale'
    assert ask(port, 'GET', '/redis/GET/v', Authorization='Basic Ong=')[0] == 401, 'a wrong password is refused'
    forged = {'X_Forwarded_For': CLIENT[0], 'Forwarded': 'for=' + CLIENT[0]}
    assert [ask(port, 'GET', '/redis/GET/v', source=STRANGER, **fields)[0] for fields in ({}, forged)] == [403, 403], 'a stranger is refused'
    status, body = ask(port, 'POST', '/redis/pipeline', '[["GET","v"]]', Content_Type='application/json')
    assert (status, json.loads(body)) == (200, [{'result': '2'}]), 'a pipeline'
    with socket.create_connection(('127.0.0.1', port), source_address=CLIENT) as link:
        link.sendall(b'GET /redis/XREAD/STREAMS/s/$ HTTP/1.1\r\nHost: localhost\r\nAuthorization: %s\r\nAccept: text/event-stream\r\n\r\n' % LOGIN.encode())
        assert b'id: 0-0' in receive(link, b'id: 0-0'), 'the head of a stream comes at once'
        ask(direct, 'GET', '/redis/XADD/s/5-1/f/hello')
        assert b'data: {"f":"hello"}' in receive(link, b'hello', 3), 'so does an event'
    with socket.create_connection(('127.0.0.1', port), source_address=CLIENT) as link:
        key = base64.b64encode(os.urandom(16)).decode()
        link.sendall(('GET /redis/.json HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: %s\r\nAuthorization: %s\r\n\r\n' % (key, LOGIN)).encode())
        assert b' 101 ' in receive(link, b'\r\n\r\n'), 'a WebSocket'
        message = b'["GET","v"]'
        link.sendall(bytes([0x81, 0x80 | len(message), 0, 0, 0, 0]) + message)
        assert b'{"GET":"2"}' in receive(link, b'"2"}', 3), 'and its reply'
