"""A Redis client without packages, for the checks that are programs of their own."""
import socket, ssl


class Redis:
    """A plain RESP2 client of blocking calls."""

    def __init__(self, port, host='127.0.0.1', password=None, timeout=30.0, authority=None):
        """With `authority`, the file of a CA, it speaks TLS to a server named localhost."""
        self.socket = socket.create_connection((host, port), timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if authority:
            self.socket = ssl.create_default_context(cafile=authority).wrap_socket(self.socket, server_hostname='localhost')
        self.file = self.socket.makefile('rb')
        if password:
            self.command('AUTH', password)

    def command(self, *words):
        request = b'*%d\r\n' % len(words)
        for word in words:
            word = str(word).encode()
            request += b'$%d\r\n%s\r\n' % (len(word), word)
        self.socket.sendall(request)
        return self.reply()

    def reply(self):
        line = self.file.readline()
        if not line.endswith(b'\r\n'):
            raise ConnectionError('closed')
        kind, rest = line[:1], line[1:-2].decode()
        if kind == b'-':
            return RuntimeError(rest)
        if kind == b'$':
            return None if rest == '-1' else self.file.read(int(rest) + 2)[:-2].decode()
        if kind == b'*':
            return None if rest == '-1' else [self.reply() for _ in range(int(rest))]
        return int(rest) if kind == b':' else rest
