"""Stands in for the API server of Kubernetes, which cannot be made to refuse or to end a watch on demand."""

import collections
import http.server
import json
import ssl
import subprocess
import threading

from processes import HOST, PATIENCE


def issue(folder, name, issuer=None, *extensions):
    command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", f"/CN={name}"]
    command += ["-keyout", f"{name}.key", "-out", f"{name}.crt"]
    command += ["-CA", f"{issuer}.crt", "-CAkey", f"{issuer}.key"] if issuer else []
    subprocess.run(command + [word for text in extensions for word in ("-addext", text)], cwd=folder, check=True, capture_output=True)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *arguments):
        pass

    def answer(self, status, value):
        body = json.dumps(value, ensure_ascii=False).encode() + b"\n" if value else b""
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        api, plural = self.server, self.path.partition("?")[0].rpartition("/")[2]
        if self.headers["Authorization"] != "Bearer token":
            return self.answer(401, None)
        if "watch=true" in self.path:
            with api.change:
                api.change.wait_for(lambda: plural in api.refusals or api.events[plural], PATIENCE)
        if plural in api.refusals:
            return self.answer(api.refusals[plural], {"kind": "Status"})
        if "watch=true" in self.path:
            return self.answer(200, api.events[plural].pop(0) if api.events[plural] else None)
        return self.answer(200, {"metadata": {"resourceVersion": "7"}, "items": api.items.get(plural, [])})


class APIServer(http.server.ThreadingHTTPServer):
    """Its `ca.crt` holds an intermediate authority alone, and its token is saved as Windows does."""

    def __init__(self, workspace, items, refusals):
        super().__init__((HOST, workspace.port()), Handler)
        self.items, self.refusals, self.events = items, refusals, collections.defaultdict(list)
        self.change = threading.Condition()
        self.folder = workspace.subfolder("account")
        issue(self.folder, "root")
        issue(self.folder, "ca", "root")
        issue(self.folder, "api", "ca", f"subjectAltName=IP:{HOST}", "basicConstraints=CA:FALSE")
        (self.folder / "token").write_text("token\r\n", encoding="utf-16")
        (self.folder / "namespace").write_text("shop", encoding="utf-8-sig")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.folder / "api.crt", self.folder / "api.key")
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, request, address):
        """Mastergate ends its connections whenever it likes."""

    def refuse(self, plural, status):
        with self.change:
            self.refusals[plural] = status
            self.change.notify_all()

    def modify(self, plural, item):
        with self.change:
            self.events[plural].append({"type": "MODIFIED", "object": item})
            self.change.notify_all()
