"""The backlog of a src-exchange belongs to the shovel's definition, and is never deleted without a report."""
import json
import subprocess

import pytest
from daemon import binary
from management import EVERYTHING, QUICK_HASHES, Api, eventually
from shovel_tools import FULL_AT_THREE, await_state, definition, put_shovel, status, take, uri_of

# The shovel is stuck until the test declares the destination.
STUCK = {"src_exchange": "amq.fanout", "dest_queue": "to", "dest_predeclared": True}
SHOVEL = "shovels/vhost/%2F/s"


def file_with(**keys):
    return QUICK_HASHES + "shovels: " + json.dumps([{"name": "s"} | definition(**STUCK | keys)])


class Site:
    def __init__(self, daemon, connect):
        self.daemon, self.api = daemon, Api(daemon)
        self.channel = lambda **login: connect(daemon.address, **login).channel()

    def bound(self, exchange="amq.fanout"):
        return [it["destination"] for it in self.api("GET", f"exchanges/%2F/{exchange}/bindings/source")]

    def publish(self, numbers=range(5), exchange="amq.fanout"):
        eventually(lambda: self.bound(exchange))
        channel = self.channel()
        # A binding is listed before it routes. A later declaration waits for that.
        channel.queue(exclusive=True)
        channel.call("confirm.select")
        for number in numbers:
            channel.publish(exchange, "pay", str(number), delivery_mode=2)
            channel.wait("basic.ack", timeout=60)
        channel.connection.close()

    def expect(self, count):
        channel = self.channel()
        channel.queue("to", durable=True)
        assert take(channel, "to", count) == list(range(count))
        assert self.losses() == []

    def troubles(self):
        return {it["trouble"] for it in self.api("GET", "attention")}

    def losses(self):
        return [(it["kind"], it["lost"]) for it in self.api("GET", "attention") if it["loss"]]

    def reload(self, text, *words, code=0):
        self.daemon.write_config(text)
        done = subprocess.run([binary().with_name("leveretctl"), "--data-dir", self.daemon.data, "reload", *words],
                              capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == code, done
        return " ".join(done.stdout.split())

    def restart(self, text):
        self.daemon.write_config(text)
        self.api.kill_and_start()


@pytest.fixture
def site(start_daemon, connect):
    return Site(start_daemon(QUICK_HASHES + "discarded: true"), connect)


@pytest.fixture
def configured(start_daemon, connect):
    site = Site(start_daemon(file_with()), connect)
    site.publish()
    return site


@pytest.mark.parametrize("is_remote", [False, True])
def test_the_backlog_survives_a_restart_of_the_shovel_and_changes_of_its_user(site, is_remote):
    uri = uri_of(site.daemon.address) if is_remote else "amqp://"
    put_shovel(site.api.add_user("pat", "administrator"), src_uri=uri, **STUCK)
    site.publish()
    await_state(site.api, "terminated", "destination")
    site.api("DELETE", SHOVEL + "/restart")
    site.api.add_user("pat", "policymaker")
    site.api("PUT", "permissions/%2F/pat", EVERYTHING | {"write": "^$"})
    await_state(site.api, "terminated", "may not write")
    site.api("DELETE", "users/pat")
    await_state(site.api, "terminated", "does not exist")
    site.publish([5])
    site.api.add_user("pat", "policymaker")
    site.expect(6)


def test_a_new_destination_gets_the_held_messages_too(site):
    channel = site.channel()
    channel.queue("small", durable=True, arguments=FULL_AT_THREE)
    put_shovel(site.api, **STUCK | {"dest_queue": "small"})
    site.publish([7, 7, 7, 0, 1, 2])
    await_state(site.api, "blocked")
    put_shovel(site.api, src_delete_after="queue-length", **STUCK)
    site.expect(3)
    eventually(lambda: len(site.api("GET", "queues")) == 3)
    assert site.losses() == []


def test_a_stopped_shovel_collects_messages_and_has_a_finding(site):
    put_shovel(site.api, **STUCK)
    site.publish()
    site.api("POST", SHOVEL + "/stop")
    site.api.kill_and_start()
    await_state(site.api, "stopped")
    site.publish([5])
    assert "shovel_stopped" in site.troubles()
    site.api("DELETE", SHOVEL + "/restart")
    site.expect(6)


@pytest.mark.parametrize("way", ["shovel", "source", "queue"])
def test_a_deletion_is_a_loss(site, way):
    put_shovel(site.api, **STUCK)
    site.publish()
    if way == "source":
        put_shovel(site.api, src_exchange_key="other", **STUCK)
    else:
        site.api("DELETE", "parameters/shovel/%2F/s" if way == "shovel" else "queues/%2F/" + site.bound()[0])
    eventually(lambda: site.losses() == [("queue", 5)])
    site.channel().await_ready("leveret.discarded", 5, timeout=60)
    if way != "shovel":
        eventually(site.bound)


def test_only_an_administrator_purges_the_queue_and_nobody_reads_it(configured):
    # Queues of earlier releases have this name.
    [queue] = configured.bound()
    assert queue == "amq.gen-shovel.29ea4a69af4d11d4f7ebc9b9"
    configured.api.add_user("pat", "policymaker")
    for method in ("basic.get", "queue.purge", "queue.delete"):
        configured.channel(user="pat", password="s3cret").refused(method, 405, queue=queue)
    configured.channel().refused("basic.get", 405, queue=queue)
    assert configured.channel().call("queue.purge", queue=queue).message_count == 5


def test_a_new_maker_needs_the_topic_permission_for_the_backlog(site):
    source = {"src_exchange": "amq.topic", "src_exchange_key": "pay"}
    put_shovel(site.api, **STUCK | source)
    site.publish([0], "amq.topic")
    pat = site.api.add_user("pat", "policymaker")
    site.api("PUT", "topic-permissions/%2F/pat", {"exchange": "amq.topic", "read": "^own", "write": ""})
    put_shovel(pat, dest_queue="own", **source)
    await_state(site.api, "terminated", "topic 'pay'")
    assert status(site.api).get("forwarded", 0) == 0
    put_shovel(site.api, **STUCK | source)
    site.expect(1)


def test_a_reload_drops_the_backlog_only_with_consent(configured):
    assert " drop " not in configured.reload(file_with(dest_queue="other"))
    for text in (file_with(src_exchange="amq.topic"), QUICK_HASHES):
        assert "drop 5 messages of queue 'amq.gen-shovel." in configured.reload(text, code=65)
    configured.reload(QUICK_HASHES, "--allow-loss")
    eventually(lambda: configured.losses() == [("queue", 5)])


@pytest.mark.parametrize("way", ["start", "signal"])
def test_without_consent_the_backlog_waits_for_its_shovel(configured, way):
    if way == "start":
        configured.restart(QUICK_HASHES)
    else:
        configured.daemon.reload(QUICK_HASHES, "keep: 5 messages")
    eventually(lambda: not configured.bound())
    assert "shovel_missing" in configured.troubles()
    configured.restart(file_with())
    configured.publish([5])
    configured.expect(6)
    configured.daemon.reload(QUICK_HASHES, "configuration reloaded")
    eventually(lambda: [it["name"] for it in configured.api("GET", "queues")] == ["to"])


def test_with_an_empty_file_the_queue_goes_on_collecting(configured):
    for number in (5, 6):
        configured.restart("")
        assert "shovel_missing" in configured.troubles()
        configured.publish([number])
    configured.restart(file_with())
    configured.expect(7)


def test_the_loss_of_a_remote_backlog_is_planned_and_reported(site):
    site.reload(file_with(src_uri=uri_of(site.daemon.address)))
    site.publish()
    eventually(lambda: "drop 5 messages of shovel 's'" in site.reload(QUICK_HASHES, "--dry-run"))
    site.reload(QUICK_HASHES, "--allow-loss")
    eventually(lambda: site.losses() == [("shovel", 5)])
    assert site.api("DELETE", "losses/%2F/s?kind=shovel") == {"dismissed": 1}


def test_stopping_the_links_of_a_user_drops_a_remote_backlog_only_with_consent(site):
    def stop(query):
        [link] = site.api("POST", f"users/pat/stop-links?{query}")["links"]
        return link

    site.channel().queue("to", durable=True, arguments=FULL_AT_THREE)
    put_shovel(site.api.add_user("pat", "administrator"), src_uri=uri_of(site.daemon.address), **STUCK)
    site.publish()
    await_state(site.api, "blocked")
    assert "--allow-loss" in stop("dry_run=true")["remark"]
    assert not stop("")["stopped"]
    assert stop("allow_loss=true")["stopped"]
    eventually(lambda: site.losses() == [("shovel", 2)])
