"""Changes a daemon's configuration file in each of the ways that there are."""
import subprocess

from amqp_wire import connect
from daemon import binary
from management import QUICK_HASHES, Api

WAYS = ["reload", "restart", "signal"]


class FileBroker(Api):
    """A daemon whose file the test edits."""

    def ctl(self, *words, code=0):
        done = subprocess.run([binary().with_name("leveretctl"), "--data-dir", self.daemon.data, *words],
                              capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == code, done.stdout + done.stderr
        return " ".join((done.stdout + done.stderr).split())

    def write(self, text):
        self.daemon.write_config(QUICK_HASHES + text)

    def reload(self, text, *words, code=0):
        self.write(text)
        return self.ctl("reload", *words, code=code)

    def apply(self, way, text):
        """Returns what the broker has logged meanwhile."""
        before = len(self.daemon.output())
        if way == "reload":
            self.reload(text)
            self.daemon.wait_log("configuration reloaded", start=before)
        elif way == "signal":
            self.daemon.reload(QUICK_HASHES + text, "configuration reloaded")
        else:
            self.write(text)
            self.kill_and_start()
        return self.daemon.output()[before:]

    def channel(self):
        return connect(self.daemon.address).channel()

    def publish(self, key, count=1, exchange="", body=b"0123456789", **properties):
        channel = self.channel()
        channel.call("tx.select")
        for _ in range(count):
            channel.publish(exchange, key, body, delivery_mode=2, **properties)
        channel.call("tx.commit")
        channel.connection.close()

    def depth(self, queue="jobs"):
        return self("GET", f"queues/%2F/{queue}")["messages"]

    def held(self):
        return [it["text"] for it in self("GET", "configuration/reload")["held"]]

    def findings(self, trouble):
        return [it for it in self("GET", "attention") if it["trouble"] == trouble]

    def routes(self, source):
        bindings = self("GET", "bindings")
        return sorted((it["destination"], it["routing_key"]) for it in bindings if it["source"] == source)
