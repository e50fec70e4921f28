"""Asks a daemon's management API."""
import base64
import http.client
import json
import re
import time

QUICK_HASHES = "auth: {password_hashing: sha256}\n"
EVERYTHING = {"configure": ".*", "write": ".*", "read": ".*"}


def address_of(daemon, words="management API on http://"):
    return "127.0.0.1", int(re.findall(words + r"127\.0\.0\.1:(\d+)", daemon.output())[-1])


def eventually(condition):
    limit = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < limit
        time.sleep(0.02)


class Api:
    def __init__(self, daemon, user="guest", password="guest"):
        self.daemon = daemon
        self.headers = {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}

    def send(self, method, path, body=None, **headers):
        connection = http.client.HTTPConnection(*address_of(self.daemon), timeout=120)
        connection.request(method, "/api/" + path, None if body is None else json.dumps(body), self.headers | headers)
        answer = connection.getresponse()
        content = json.loads(answer.read() or "null")
        connection.close()
        return answer.status, content

    def __call__(self, method, path, body=None):
        status, content = self.send(method, path, body)
        assert status < 300, (status, content)
        return content

    def add_user(self, name, tags="", rights=EVERYTHING):
        self("PUT", f"users/{name}", {"password": "s3cret", "tags": tags})
        self("PUT", f"permissions/%2F/{name}", rights)
        return Api(self.daemon, name, "s3cret")

    def metrics(self, path="/metrics"):
        connection = http.client.HTTPConnection(*address_of(self.daemon, "metrics on http://"), timeout=60)
        connection.request("GET", path)
        lines = connection.getresponse().read().decode().splitlines()
        connection.close()
        return {line.rpartition(" ")[0]: float(line.rpartition(" ")[2]) for line in lines if line[0] != "#"}

    def kill_and_start(self):
        self.daemon.process.kill()
        self.daemon.process.wait()
        self.daemon.start()
