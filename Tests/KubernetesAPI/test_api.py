"""Who is let in, and what /readyz says, while the API server answers and while it refuses."""

import base64
import contextlib
import http.client
import json

import pytest
from api_server import APIServer
from clients import RESPClient, is_error
from gate import Gate
from processes import HOST, wait_until
from servers import Server

# JSON allows these characters, and YAML does not.
ANNOTATIONS = {"owner": "Ann\u0092s team\u007f"}
UNKNOWN = "the documents of Kubernetes are unknown"


def item(name, **fields):
    return {"metadata": {"name": name, "namespace": "shop", "annotations": ANNOTATIONS}, **fields}


def secret(password):
    return item("pw", data={"password": base64.b64encode(password.encode()).decode()})


class Deployment:
    def __init__(self, workspace, program, refusals):
        server = Server(workspace)
        server.start()
        service = item("cache", spec={"host": ["cache"], "settings": {"auth": {"secret": {"name": "pw"}}}})
        self.api = APIServer(workspace, {"redisservices": [service], "secrets": [secret("old")], "services": [item("web")]}, refusals)
        settings = {
            "kubernetes": {"watch": True, "api": f"https://{HOST}:{self.api.server_port}", "dir": str(self.api.folder)},
            "resolve": f"cache.shop.svc.cluster.local:6379:{HOST}:{server.port}",
            "http.health": True,
        }
        self.gate = Gate(workspace, program, settings)

    def call(self, *command):
        with contextlib.closing(RESPClient(self.gate.resp_port)) as client:
            return client.call(*command)

    def admits(self, password):
        return self.call("AUTH", password) == "OK"

    def readiness(self, port=None):
        with contextlib.closing(http.client.HTTPConnection(HOST, port or self.gate.admin_port, timeout=60)) as connection:
            connection.request("GET", "/readyz")
            response = connection.getresponse()
            return response.status, response.read().decode()

    def findings(self):
        return {finding["id"]: finding["severity"] for finding in json.loads(self.gate.admin("GET", "/status"))["findings"]}

    def sees(self, name, severity):
        wait_until(lambda: self.findings().get(name) == severity, f"{name} is found")

    def await_refusal(self, cause):
        wait_until(lambda: cause in self.readiness()[1] and self.readiness()[0] == 503, f"/readyz names {cause}")
        wait_until(lambda: not self.admits("old"), "the password is refused")
        assert UNKNOWN in self.readiness()[1]
        assert is_error(self.call("SET", "key", "value"), "NOAUTH")


@pytest.fixture
def deploy(workspace, program):
    with contextlib.ExitStack() as stack:

        def start(**refusals):
            deployment = Deployment(workspace, program, refusals)
            stack.callback(deployment.api.server_close)
            stack.callback(deployment.api.shutdown)
            return deployment

        yield start


def test_password_follows_its_secret(deploy):
    deployment = deploy()
    deployment.gate.await_ready()
    wait_until(lambda: deployment.admits("old"), "the password is taken")
    deployment.api.modify("secrets", secret("new"))
    wait_until(lambda: deployment.admits("new"), "the new password is taken")
    assert not deployment.admits("old")


@pytest.mark.parametrize(("plural", "status"), [("redisservices", 403), ("services", 403), ("secrets", 403), ("redisservices", 503)])
def test_nobody_is_let_in_before_the_documents_are_known(deploy, plural, status):
    deploy(**{plural: status}).await_refusal(f"no right to read /{'apis' if plural == 'redisservices' else 'api'}" if status == 403 else "status 503")


def test_nobody_is_let_in_while_the_right_is_lost(deploy):
    deployment = deploy()
    wait_until(lambda: deployment.admits("old"), "the password is taken")
    deployment.api.refuse("redisservices", 403)
    deployment.await_refusal("no right to read")
    assert deployment.readiness(deployment.gate.http_port) == (503, UNKNOWN + "\n")
    deployment.api.refusals.clear()
    deployment.gate.await_ready()
    wait_until(lambda: deployment.admits("old"), "the password is taken again")


def test_findings_go_when_the_right_is_granted(deploy):
    deployment = deploy(redisservices=403)
    deployment.sees("not-serving", "critical")
    deployment.sees("document-refused", "warning")
    deployment.api.refusals.clear()
    wait_until(lambda: not deployment.findings().keys() & {"not-serving", "document-refused"}, "the findings are gone")
