"""Requests as "METHOD path", in which $ stands for the test's own vhost."""
import base64
import http.client
import json
from urllib.parse import urlsplit

import amqp_wire
from management import EVERYTHING, eventually


def message(key, payload="m", **more):
    return {"routing_key": key, "payload": payload, "payload_encoding": "string", "properties": {}} | more


TAKE = {"count": 9, "ackmode": "ack_requeue_false", "encoding": "auto"}


class Tenant:
    def __init__(self, url, vhost):
        self.url, self.vhost, self.connections = urlsplit(url), vhost, []

    def send(self, line, body=None, user=None, **headers):
        """A body that is text goes as it is."""
        method, path = line.replace("$", self.vhost).split(" ")
        login = f"{user}:pw" if user else f"{self.url.username}:{self.url.password}"
        headers = {"authorization": "Basic " + base64.b64encode(login.encode()).decode(),
                   "content_type": "application/json"} | headers
        connection = http.client.HTTPConnection(self.url.hostname, self.url.port, timeout=60)
        connection.request(method, "/api/" + path, body if isinstance(body, str | None) else json.dumps(body),
                           {name.replace("_", "-"): value for name, value in headers.items() if value})
        answer = connection.getresponse()
        answer.json = json.loads(answer.read() or "null")
        connection.close()
        return answer

    def status(self, *request, **options):
        return self.send(*request, **options).status

    def __call__(self, *request, **options):
        answer = self.send(*request, **options)
        assert answer.status < 300, (request, answer.json)
        return answer.json

    def settled(self, path, condition=bool):
        """RabbitMQ's figures are some seconds late."""
        answers = []

        def holds():
            answers.append(self.send(f"GET {path}"))
            return answers[-1].status == 200 and condition(answers[-1].json)

        eventually(holds)
        return answers[-1].json

    def port(self, protocol="amqp"):
        return next(one["port"] for one in self("GET overview")["listeners"] if one["protocol"] == protocol)

    def connect(self, user=None, **options):
        self.connections.append(amqp_wire.connect(
            (self.url.hostname, self.port()), vhost=self.vhost, user=user or self.url.username,
            password="pw" if user else self.url.password, **options))
        return self.connections[-1]

    def add_user(self, tags="", rights=EVERYTHING):
        self("PUT users/$", {"password": "pw", "tags": tags})
        if rights:
            self("PUT permissions/$/$", rights)
        return self.vhost

    def clean_up(self):
        for connection in self.connections:
            connection.drop()
        for path in ("vhosts/$", "vhosts/$-2", "users/$", "users/$-2", "global-parameters/$"):
            self.send(f"DELETE {path}")
