"""What the tests of federation links share."""
import contextlib
import itertools

import amqp_wire
from management import EVERYTHING, Api, eventually
from shovel_tools import uri_of

_numbers = itertools.count()


def await_routes(daemon, vhost="/"):
    """The API lists a binding before it is stored and routes. A declaration waits for all earlier changes."""
    with contextlib.closing(amqp_wire.connect(daemon.address, vhost=vhost)) as connection:
        connection.channel().exchange(f"barrier{next(_numbers)}", "fanout", durable=True)


class Site:
    """A new vhost with an exchange 'x', and a queue 'q' that is bound with the given keys."""

    def __init__(self, daemon, *keys, kind="topic", arguments=None):
        self.daemon = daemon
        self.vhost = f"site{next(_numbers)}"
        self.api("PUT", "vhosts/@", {})
        self.api("PUT", "permissions/@/guest", EVERYTHING)
        self.channel = self.connect()
        self.channel.exchange("x", kind, durable=True)
        self.channel.queue("q", durable=True, arguments=arguments or {})
        for key in keys:
            self.channel.bind("q", "x", key)

    def api(self, method, path, body=None, user=None):
        """An @ in the path stands for the vhost."""
        return (user or Api(self.daemon))(method, path.replace("@", self.vhost), body)

    def connect(self):
        channel = amqp_wire.connect(self.daemon.address, vhost=self.vhost).channel()
        channel.call("confirm.select")
        return channel

    def uri(self, address=None):
        return f"{uri_of(address or self.daemon.address)}/{self.vhost}"

    def follow(self, other, target="x", user=None, **keys):
        """Federates `target` from the other site."""
        value = {"uri": other.uri(), "reconnect-delay": 0.05} | {key.replace("_", "-"): it for key, it in keys.items()}
        self.api("PUT", f"parameters/federation-upstream/@/{other.vhost}", {"value": value}, user)
        self.api("PUT", "policies/@/p", {"pattern": f"^{target}$", "definition": {"federation-upstream-set": "all"}})
        return self

    def links(self):
        return self.api("GET", "federation-links/@")

    def await_links(self, status="running", text="", count=1):
        eventually(lambda: sum(it["status"] == status and text in str(it) for it in self.links()) == count)

    def link_bindings(self):
        return [it for it in self.api("GET", "exchanges/@/x/bindings/source") if it["destination_type"] == "exchange"]

    def await_keys(self, *keys):
        eventually(lambda: sorted(it["routing_key"] for it in self.link_bindings()) == sorted(keys))
        await_routes(self.daemon, self.vhost)

    def link_queues(self):
        return [it for it in self.api("GET", "queues/@") if it["name"].startswith("federation: ")]

    def publish(self, numbers, key="k", **properties):
        for number in numbers:
            self.channel.publish("x", key, b"%d" % number, delivery_mode=2, **properties)
            self.channel.wait("basic.ack", timeout=60)

    def take(self, count, queue="q"):
        return [int(self.channel.get_soon(queue, timeout=60).body) for _ in range(count)]
