"""A paused queue accepts messages and delivers none."""
import subprocess

import pytest
from daemon import binary
from management import QUICK_HASHES, Api


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES + "logging: {areas: {audit: debug}}\n"
                            "queues: [{name: held, arguments: {x-paused: yes}}]\n"))


def state_of(api, queue):
    return api("GET", f"queues/%2F/{queue}")["state"]


def test_a_paused_queue_keeps_its_limits_and_delivers_after_the_resume(api, connect):
    channel = connect(api.daemon.address).channel()
    channel.consume(channel.queue("q", arguments={"x-max-length": 2}), no_ack=True)
    api("PUT", "queues/%2F/q/pause")
    for body in "abc":
        channel.publish("", "q", body)
    channel.publish("", "q", "expires", expiration="0")
    assert (channel.get("q"), channel.ready("q")) == (None, 2)
    assert "'b'" in str(api("POST", "queues/%2F/q/peek", {}))
    assert [it["name"] for it in api("GET", "queues?only=paused")] == ["held", "q"]
    api("PUT", "queues/%2F/q/resume")
    assert [message.body for message in channel.deliveries(2)] == [b"b", b"c"]
    api.daemon.wait_log("PUT /api/queues/%2F/q/pause")
    api.daemon.wait_log('audit: queue.resumed {"vhost":"/","name":"q"}')


def test_a_pause_and_a_resume_survive_a_crash(api, connect):
    def ctl(*words):
        return subprocess.run([binary().with_name("leveretctl"), "--data-dir", api.daemon.data, "-q", *words],
                              check=True, capture_output=True, text=True).stdout

    channel = connect(api.daemon.address).channel()
    channel.publish("", channel.queue("q", durable=True), b"m", delivery_mode=2)
    assert "until you resume it" in api("GET", "queues/%2F/held?explain=true")["reason"]
    ctl("pause_queue", "q")
    ctl("resume_queue", "held")
    api.kill_and_start()
    assert sorted(ctl("list_queues", "name", "state").splitlines()[1:]) == ["held\trunning", "q\tpaused"]
    assert api("GET", "queues/%2F/q")["arguments"] == {}
    channel = connect(api.daemon.address).channel()
    assert channel.get(channel.queue("q", durable=True)) is None
    ctl("resume_queue", "q")
    assert channel.bodies("q") == ["m"]


def test_a_policy_pauses_and_only_its_end_resumes(api, connect):
    channel = connect(api.daemon.address).channel()
    channel.consume(channel.queue("q"))
    channel.queue("stream", durable=True, arguments={"x-queue-type": "stream"})
    api("PUT", "policies/%2F/stop", {"pattern": "", "definition": {"paused": True}})
    channel.publish("", "q", b"m")
    assert channel.ready("q") == 1
    assert (api("GET", "queues/%2F/q")["paused_by_policy"], state_of(api, "stream")) == ("stop", "running")
    status, answer = api.send("PUT", "queues/%2F/q/resume")
    assert (status, "policy 'stop' pauses it" in answer["reason"]) == (400, True)
    api("PUT", "policies/%2F/stop", {"pattern": "", "definition": {"paused": False}})
    assert channel.delivery().body == b"m"
    assert state_of(api, "held") == "paused"


def test_what_cannot_be_paused(api, connect):
    channel = connect(api.daemon.address).channel()
    channel.queue("q")
    channel.queue("own", exclusive=True)
    channel.queue("stream", durable=True, arguments={"x-queue-type": "stream"})
    assert [api.send("PUT", f"queues/%2F/{it}/pause")[0] for it in ("own", "stream", "none")] == [400, 400, 404]
    reader = api.add_user("reader", "management", {"configure": "^held$", "write": ".*", "read": ".*"})
    assert [reader.send("PUT", f"queues/%2F/{it}/pause")[0] for it in ("q", "held")] == [401, 204]
    assert state_of(api, "q") == "running"
    channel.refused("queue.declare", 406, queue="s", durable=True,
                    arguments={"x-queue-type": "stream", "x-paused": True})
