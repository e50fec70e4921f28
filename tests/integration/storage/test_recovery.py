"""What a queue knows after a restart, and what a start saves from damaged files."""
import pytest
from management import QUICK_HASHES, Api, eventually

pytestmark = pytest.mark.better

PAGING = QUICK_HASHES + "limits: {paging_budget: 1MiB}\n"
RETRIES = {"delayed-retry-type": "all", "delayed-retry-min": 3_600_000}


@pytest.fixture
def daemon(start_daemon):
    return start_daemon(PAGING)


@pytest.fixture
def confirming(daemon, connect):
    def open_channel(**options):
        channel = connect(daemon.address, **options).channel()
        channel.call("confirm.select")
        return channel
    return open_channel


def send(channel, queue, body, **properties):
    channel.publish("", queue, body, delivery_mode=2, **properties)
    return channel.wait("basic.ack", "basic.nack").name


def kill(daemon):
    daemon.process.kill()
    daemon.process.wait(60)
    return daemon


def reported_as_lost(api):
    return {it["name"] for it in api("GET", "attention") if it["trouble"] == "lost_and_found"}


def send_backlog(daemon, channel, **headers):
    """Fills the queue q until it has pages. Returns the bodies."""
    bodies = [f"{i:03}".encode() * (20_000 + i * i) for i in range(60)]
    for body in bodies:
        send(channel, "q", body, headers={"x-deduplication-header": body[:300].decode(), **headers})
    eventually(lambda: Api(daemon)("GET", "queues/%2F/q").get("messages_paged_out"))
    return bodies


def test_a_paged_queue_knows_its_bytes_and_values_after_restarts(daemon, confirming):
    channel = confirming()
    channel.queue("q", durable=True, arguments={"x-message-deduplication": True})
    bodies = send_backlog(daemon, channel)
    for _ in range(3):
        for _ in range(13):
            assert channel.get("q").body == bodies.pop(0)
        channel.sync()
        kill(daemon).start()
        channel = confirming()
        for body in bodies:
            send(channel, "q", "again", headers={"x-deduplication-header": body[:300].decode()})
        assert channel.ready("q") == len(bodies)
        eventually(lambda: Api(daemon)("GET", "queues/%2F/q").get("message_bytes") == sum(map(len, bodies)))


def test_a_start_takes_from_the_pages_what_the_journal_has_lost(daemon, confirming):
    channel = confirming()
    channel.queue("q", durable=True)
    # Messages that share their journal record with another queue are copied to their pages.
    bodies = send_backlog(daemon, channel, BCC=[channel.queue("twin", durable=True, arguments={"x-max-length": 1})])
    eventually(lambda: list(daemon.data.glob("segment-*")))
    daemon.stop()
    segment = min(daemon.data.glob("segment-*")).read_bytes()
    paged = next(body for body in bodies if body in segment)
    for path in daemon.data.glob("journal-*"):
        path.write_bytes(path.read_bytes().replace(paged, b"?" + paged[1:]))
    daemon.start().wait_log("damage in journal-")
    kill(daemon).start()
    channel = confirming()
    assert channel.ready("q") == len(bodies)
    assert all(channel.get("q").body == body for body in bodies)


@pytest.mark.parametrize("loss", ["damaged", "deleted"])
def test_messages_without_a_definition_go_to_lost_and_found(daemon, confirming, loss):
    channel = confirming()
    for kind in ("classic", "stream"):
        channel.queue(f"doomed-{kind}", durable=True, arguments={"x-queue-type": kind})
        send(channel, f"doomed-{kind}", kind)
    # The journal alone does not show that a message belongs to a stream.
    eventually(lambda: any(path.stat().st_size for path in daemon.data.glob("stream-*.log")))
    daemon.stop()
    for path in daemon.data.glob("definitions*"):
        if loss == "deleted":
            path.unlink()
        else:
            path.write_bytes(path.read_bytes().replace(b"doomed-", b"dooned-"))
    daemon.start().wait_log("in vhost 'lost-and-found'")
    api = Api(kill(daemon).start())
    assert len(reported_as_lost(api)) == 2
    assert api("GET", "vhosts/lost-and-found/permissions") == []
    api("PUT", "permissions/lost-and-found/guest", {"configure": ".*", "write": ".*", "read": ".*"})
    queues = {queue["type"]: queue["name"] for queue in api("GET", "queues/lost-and-found")}
    channel = confirming(vhost="lost-and-found")
    assert channel.get(queues["classic"], no_ack=True).body == b"classic"
    eventually(lambda: reported_as_lost(api) == {queues["stream"]})
    channel.call("basic.qos", prefetch_count=1)
    channel.consume(queues["stream"], arguments={"x-stream-offset": "first"})
    assert channel.delivery().body == b"stream"


def test_the_retry_time_stays_hidden_after_its_policy_is_deleted(daemon, confirming):
    api = Api(daemon)
    api("PUT", "policies/%2F/retries", {"pattern": "^q$", "apply-to": "classic_queues", "definition": RETRIES})
    channel = confirming()
    channel.queue("dead", durable=True)
    channel.queue("q", durable=True, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
    for _ in range(3):
        send(channel, "q", "m", headers={"own": 1})
        channel.reject(channel.get("q", no_ack=False).delivery_tag)
    channel.sync()
    kill(daemon).start()
    assert confirming().get("q") is None
    Api(daemon)("DELETE", "policies/%2F/retries")
    Api(kill(daemon).start())("PUT", "policies/%2F/short", {"pattern": "^q$", "definition": {"max-length": 2}})
    channel = confirming()
    messages = [channel.get_soon("dead"), channel.get("q")]
    channel.consume("q")
    for message in [*messages, channel.delivery()]:
        assert "x-leveret-retry-at" not in message.properties["headers"]


def test_a_start_reports_that_the_only_journal_was_deleted(daemon, confirming):
    channel = confirming()
    send(channel, channel.queue("q", durable=True), b"only")
    eventually(lambda: list(daemon.data.glob("state-*")))
    for journal in kill(daemon).data.glob("journal-*"):
        journal.unlink()
    assert "has no journal file" in daemon.start().output()


def test_a_start_tells_a_deleted_stream_file_from_retention(daemon, confirming):
    channel = confirming()
    limits = {"x-stream-max-segment-size-bytes": 5000, "x-max-length-bytes": 30_000}
    channel.queue("s", durable=True, arguments={"x-queue-type": "stream"} | limits)
    for _ in range(20):
        send(channel, "s", b"x" * 6000)
    daemon.stop()
    daemon.start().stop()
    assert "is missing" not in daemon.output()
    oldest = min(daemon.data.glob("stream-*.log"))
    oldest.unlink()
    assert f"{oldest.name} is missing" in daemon.start().output()


def test_a_start_warns_of_a_journal_from_a_higher_memory_limit(daemon, confirming):
    channel = confirming()
    channel.queue("q", durable=True)
    for _ in range(200):
        send(channel, "q", b"x" * 100_000)
    assert "raise the memory limit" not in kill(daemon).start().output()
    kill(daemon).write_config(QUICK_HASHES + "limits: {memory_watermark: 48MiB}\n")
    assert "raise the memory limit" in daemon.start().output()
