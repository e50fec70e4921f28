"""An OAuth 2 server and an auth service for tests, and helpers for logins."""
import contextlib
import http.client
import http.server
import json
import ssl
import subprocess
import threading
import time
from pathlib import Path
from urllib.parse import parse_qsl, urlencode

import jwt
from cryptography.hazmat.primitives.asymmetric import ed25519
from management import address_of

ALL_SCOPES = "mq.configure:*/* mq.write:*/* mq.read:*/* mq.tag:management"


class Key:
    """A signing key of the OAuth 2 server."""

    def __init__(self, name):
        self.name = name
        self.private = ed25519.Ed25519PrivateKey.generate()
        self.jwk = json.loads(jwt.get_algorithm_by_name("EdDSA").to_jwk(self.private.public_key())) | {"kid": name}

    def token(self, **claims):
        """A claim that is None is left out."""
        claims = {"sub": "app", "aud": "mq", "exp": int(time.time()) + 3600, "scope": ALL_SCOPES} | claims
        present = {name: value for name, value in claims.items() if value is not None}
        return jwt.encode(present, self.private, "EdDSA", {"kid": self.name})

    def settings(self, folder, **more):
        """The section `auth` of a broker that has this key in a file."""
        (folder / "keys.json").write_text(json.dumps({"keys": [self.jwk]}))
        return {"oauth2": {"resource_server_id": "mq", "key_files": [str(folder / "keys.json")]} | more}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        form = dict(parse_qsl(self.rfile.read(int(self.headers.get("content-length", 0))).decode()))
        self.server.requests.append((self.path, form))
        self.server.responding.wait()
        body = self.server.answer(self.path, form)
        self.wfile.write(self.server.interim)
        self.send_response(503 if body is None else 200)
        self.send_header("content-length", len(body or ""))
        self.end_headers()
        self.wfile.write((body or "").encode())

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    """answer(path, form) gives the body, or None for status 503. Requests hang while `responding` is clear."""

    request_queue_size = 256
    interim = b""

    def __init__(self, answer):
        super().__init__(("127.0.0.1", 0), Handler)
        self.answer = answer
        self.requests = []
        self.responding = threading.Event()
        self.responding.set()
        self.url = f"http://127.0.0.1:{self.server_port}"

    def handle_error(self, *_):
        """The broker hangs up on a request that takes too long."""

    def as_auth_service(self, **more):
        """The section `auth` of a broker that asks this server."""
        return {"http": {f"{what}_path": f"{self.url}/{what}" for what in ("user", "vhost", "resource")} | more}


@contextlib.contextmanager
def serve(answer, certificates=None):
    """With `certificates`, a folder, the server speaks HTTPS and its authority is ca.pem there."""
    with Server(answer) as server:
        if certificates:
            script = Path(__file__).parents[2] / "server/tools/test-certificates.sh"
            subprocess.run([script, certificates, "localhost"], check=True)
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificates / "server.pem", certificates / "server.key")
            server.socket = context.wrap_socket(server.socket, server_side=True)
            server.url = server.url.replace("http:", "https:")
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield server
        finally:
            server.responding.set()
            server.shutdown()


def begin_request(daemon, headers, method="GET", path="whoami", body=None):
    """Sends a request to the management API, and does not wait for the response."""
    connection = http.client.HTTPConnection(*address_of(daemon), timeout=120)
    connection.request(method, "/api/" + path, body, headers)
    return connection


def response_to(connection):
    with contextlib.closing(connection):
        response = connection.getresponse()
        response.read()
        return response


def status_of(daemon, headers, path="whoami"):
    return response_to(begin_request(daemon, headers, path=path)).status


def bearer(token):
    return {"Authorization": "Bearer " + token}


def ui_session(daemon, user, password):
    """Logs in as the management UI does, and returns the header with the cookie."""
    form = urlencode({"username": user, "password": password})
    response = response_to(begin_request(daemon, {}, "POST", "login", form))
    assert response.status == 200
    return {"Cookie": response.getheader("set-cookie").split(";")[0]}


def renew(connection, token):
    connection.method(0, "connection.update-secret", new_secret=token, reason="")
    connection.wait(0, "connection.update-secret-ok")


def make_certificates(folder, host="localhost"):
    subprocess.run([Path(__file__).parents[2] / "server/tools/test-certificates.sh", folder, host], check=True)
