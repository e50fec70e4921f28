"""leveretctl migrate, from one Leveret to another. tests/interop/migration.py does the same with RabbitMQ."""
import signal

import pytest
from management import EVERYTHING, QUICK_HASHES, Api, address_of, eventually
from migration_tools import PASSWORD, Brokers
from shovel_tools import FULL_AT_THREE, STREAM, Relay, await_state, definition, fill, put_shovel, status, take, uri_of


@pytest.fixture
def brokers(start_daemon, connect, tmp_path):
    pair = Brokers(start_daemon, connect, tmp_path)
    yield pair
    pair.kill_commands()


def test_an_interrupted_migration_loses_nothing_and_copies_no_stream_twice(brokers):
    old = brokers.channel(brokers.old)
    for queue, arguments in {"jobs": {"x-queue-type": "quorum"}, "log": STREAM}.items():
        old.queue(queue, durable=True, arguments=arguments)

    def publish_and_await(numbers):
        fill(old, "jobs", numbers)
        fill(old, "log", numbers)
        brokers.await_depth("jobs", numbers.stop)
        brokers.await_depth("log", numbers.stop)

    command = brokers.start("--move", "jobs")
    publish_and_await(range(5))
    brokers.await_output("RabbitMQ has 1 client connection")
    command.send_signal(signal.SIGINT)
    assert "Run the command again" in brokers.end(75)
    assert brokers.new("GET", "shovels") == []

    command = brokers.start("--move", "jobs")
    publish_and_await(range(5, 10))
    command.kill()
    brokers.new.daemon.stop()
    brokers.new.daemon.start()

    brokers.start("--move", "jobs")
    brokers.await_output("definitions are imported")
    old.queue("late", durable=True)
    fill(old, "late", [7])
    publish_and_await(range(10, 15))
    old.connection.close()
    assert "safe to switch it off" in brokers.end()
    assert "Moved 0 messages in this run" in brokers.run()

    new = brokers.channel(brokers.new)
    assert (new.bodies("jobs"), new.bodies("late")) == ([str(it) for it in range(15)], ["7"])
    assert new.ready("log") == 15
    new.call("basic.qos", prefetch_count=100)
    new.consume("log", arguments={"x-stream-offset": "first"})
    assert [int(it.body) for it in new.deliveries(15, timeout=60)] == list(range(15))
    assert brokers.new("GET", "parameters") == [] and "s3cret" not in brokers.new.daemon.output()


def test_messages_keep_their_route_and_wait_for_consumers_and_for_room(brokers):
    old = brokers.channel(brokers.old)
    old.exchange("events", "topic", durable=True)
    for queue, arguments in {"a": {}, "b": {}, "busy": {}, "short": {"x-max-length": 2}}.items():
        old.queue(queue, durable=True, arguments=arguments)
    old.bind("a", "events", "order.*")
    old.bind("b", "events", "b")
    old.publish("events", "order.paid", b"1", headers={"CC": ["b"]}, user_id="guest")
    fill(old, "busy", range(3))
    fill(old, "short", [2, 3])
    old.call("basic.qos", prefetch_count=1)
    old.consume("busy", exclusive=True)
    # The old queue is older than its vhost's default type, and the command's own user has another password there.
    brokers.old("PUT", "vhosts/%2F", {"default_queue_type": "quorum"})
    brokers.new("PUT", "users/mover", {"password": "other", "tags": "administrator"})
    new = brokers.channel(brokers.new)
    new.queue("short", durable=True, arguments={"x-max-length": 2})
    fill(new, "short", [1])

    target = ["--url", "http://mover:other@{}:{}".format(*address_of(brokers.new.daemon))]
    brokers.start("--parallel", "1", "--move", ".*", target=target)
    brokers.await_output("'busy' in vhost '/' moves when its consumers have left")
    brokers.await_output("'short' in vhost '/' would exceed its length limit")
    assert (new.ready("busy"), take(new, "short", 3)) == (0, [1, 2, 3])
    old.connection.close()
    assert "User 'mover' keeps its Leveret password" in brokers.end()
    assert new.bodies("busy") == list("012")
    for queue in "ab":
        [message] = new.empty(queue)
        assert (message.exchange, message.routing_key) == ("events", "order.paid")
        assert message.properties["user_id"] == "guest"
    assert brokers.new("GET", "queues/%2F/a")["type"] == "classic"


def test_the_check_refuses_before_anything_is_changed(brokers):
    old = brokers.channel(brokers.old)
    old.queue("jobs", durable=True)
    fill(old, "jobs", range(3))
    (brokers.folder / "password").write_text(PASSWORD + "\n")
    bare = brokers.url.replace(":s3cret%2Fword", "")
    assert "To move: 3 messages in 1 queue" in brokers.run("--dry-run", "--password-file", brokers.folder / "password",
                                                           url=bare + "/#/queues")
    for code, text, options, url in [
            (64, "--password-file", [], bare),
            (64, "%2F", [], brokers.url.replace("%2F", "/")),
            (64, "--parallel is a number", ["--parallel", "0"], None),
            (64, "--move is not a regular expression", ["--move", "a)(b"], None),
            (64, "no vhost 'shop'", ["-p", "shop"], None),
            (64, "is to receive the messages", [], "http://guest:guest@{}:{}".format(*address_of(brokers.new.daemon))),
            (64, "not the same broker",
             ["-t", "1", "--amqp-url", "amqp://guest:guest@{}:{}".format(*brokers.new.daemon.address)], None),
            (77, "refuses user 'mover'", [], brokers.url.replace("word", "ward"))]:
        assert text in brokers.run(*options, code=code, url=url)
    brokers.old("PUT", "permissions/%2F/mover", EVERYTHING | {"read": "^other"})
    assert "rabbitmqctl set_permissions" in brokers.run("--force", code=77)
    brokers.old("PUT", "permissions/%2F/mover", EVERYTHING)

    old.queue("gone\x1b[2J", auto_delete=True)
    fill(old, "gone\x1b[2J", [1])
    old.queue("fragile", durable=True, arguments={"x-queue-type": "quorum", "x-delivery-limit": 0})
    old.queue("other", durable=True)
    brokers.new("PUT", "queues/%2F/other", {"durable": False})
    brokers.old("PUT", "parameters/shovel/%2F/s", definition(src_queue="other", dest_queue="jobs"))
    brokers.old("PUT", "parameters/federation-upstream/%2F/u", {"value": {"uri": "amqp://"}})
    output = brokers.run(code=65)
    for text in ["5 problems", "is auto-delete", "delivery limit of 0", "durable is false", "shovel 's'",
                 "upstream 'u'"]:
        assert text in output
    assert [it["name"] for it in brokers.new("GET", "queues")] == ["other"] and old.ready("jobs") == 3
    assert [it["name"] for it in brokers.new("GET", "users")] == ["guest"]

    brokers.old("DELETE", "parameters/shovel/%2F/s")
    brokers.old("DELETE", "parameters/federation-upstream/%2F/u")
    old.connection.close()
    output = brokers.run("--force", code=70)
    assert "Left behind: The queue 'gone" in output and "not safe" in output
    brokers.await_depth("jobs", 3)


def test_a_stopped_shovel_forwards_what_it_holds_and_only_an_administrator_keeps_the_routing(start_daemon, connect):
    api = Api(start_daemon(QUICK_HASHES))
    client = connect(api.daemon.address).channel()
    client.queue("a", durable=True)
    client.queue("small", durable=True, arguments=FULL_AT_THREE)
    fill(client, "a", range(6))
    put_shovel(api, src_queue="a", dest_queue="small")
    eventually(lambda: status(api)["pending"] == 3)
    api("POST", "shovels/vhost/%2F/s/stop")
    assert sorted(take(client, "small", 6)) == list(range(6))
    await_state(api, "stopped")
    fill(client, "a", [6])
    assert client.ready("a") == 1
    api("DELETE", "shovels/vhost/%2F/s/restart")
    assert take(client, "small", 1) == [6]

    for user, destination, reason in [(api.add_user("app", "policymaker"), {"dest_queue": "small"}, "administrator"),
                                      (api, {"dest_exchange": "amq.direct"}, "needs dest-queue")]:
        shovel = definition(src_queue="a", dest_uri="amqp://?keep_routing=true", **destination)
        assert reason in user.send("PUT", "parameters/shovel/%2F/t", shovel)[1]["reason"]


def test_both_queues_of_an_mqtt_session_move_into_one(brokers):
    old = brokers.channel(brokers.old)
    for queue in ("mqtt-subscription-aqos0", "mqtt-subscription-aqos1", "mqtt-subscription-bqos0"):
        fill(old, old.queue(queue, durable=True), range(2))
    old.connection.close()
    brokers.run()
    brokers.await_depth("mqtt-subscription-aqos1", 4)
    brokers.await_depth("mqtt-subscription-bqos1", 2)
    assert len(brokers.new("GET", "queues")) == 2


def balances(output):
    """Maps each queue to [left, moved, queued, consumed, dropped, missing]."""
    rows = [line.split() for line in output.splitlines() if line.startswith("/ ")]
    return {row[1]: [int(it) for it in row[2:]] for row in rows}


def test_a_queue_waits_for_its_readers_and_a_delay_queue_for_its_due_times(brokers):
    old = brokers.channel(brokers.old)
    to_work = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "work"}
    for queue, arguments in {"work": {}, "unread": to_work, "retry": to_work | {"x-message-ttl": 3600000}}.items():
        fill(old, old.queue(queue, durable=True, arguments=arguments), range(2))
    fill(old, old.queue("later", durable=True, arguments=to_work), range(2), expiration="3600000")
    brokers.start()
    brokers.await_output("'work' in vhost '/' moves when it has a consumer in Leveret")
    new = brokers.channel(brokers.new)
    new.consume("work", no_ack=True)
    assert len(new.deliveries(2, timeout=60)) == 2
    assert [old.ready(it) for it in ("unread", "retry", "later")] == [2, 2, 2]

    old.connection.close()
    brokers.await_depth("unread", 2)
    for queue in ("retry", "later"):
        brokers.await_output(f"'{queue}' in vhost '/' delays its messages")
    brokers.old("PUT", "policies/%2F/due", {"pattern": "^(retry|later)$", "definition": {"max-length": 0}})
    assert len(new.deliveries(4, timeout=60)) == 4
    assert balances(brokers.end()) == {"work": [0, 6, 0, 6, 0, 0], "unread": [0, 2, 2, 0, 0, 0], "retry": [0] * 6,
                                       "later": [0] * 6}


def test_the_balance_survives_a_crash_and_names_what_is_missing_or_does_not_fit(brokers):
    old, new = brokers.channel(brokers.old), brokers.channel(brokers.new)
    for queue in ("purged", "replaced", "transient"):
        old.publish("", old.queue(queue, durable=True), b"1", delivery_mode=1)
    for queue, limit in {"ring": {"x-max-length": 5}, "bytes": {"x-max-length-bytes": 5}}.items():
        fill(old, old.queue(queue, durable=True, arguments=limit), range(5))
        fill(new, new.queue(queue, durable=True, arguments=limit), [8, 9])
    old.connection.close()
    output = brokers.run(code=70)
    assert "Left behind: The queue 'ring'" in output
    for queue in ("ring", "bytes"):
        assert balances(output)[queue] == [2, 3, 3, 0, 0, 0]
        assert new.bodies(queue) == list("89012")
    brokers.new("DELETE", "queues/%2F/replaced")
    fill(new, new.queue("replaced", durable=True), [2])
    brokers.new.kill_and_start()
    brokers.new("DELETE", "queues/%2F/purged/contents")

    for _ in range(2):
        output = brokers.run("--force", code=70)
        assert [queue for queue, it in balances(output).items() if it[-1]] == ["purged", "replaced"]
    for line in output.splitlines():
        if line.startswith("Missing: "):
            brokers.new("DELETE", "global-parameters/" + line.split()[-1])
    assert balances(brokers.run())["transient"] == [0, 1, 1, 0, 0, 0]
    assert brokers.channel(brokers.new).get_soon("transient", timeout=60).properties["delivery_mode"] == 1


def test_an_alarm_costs_no_delivery_attempt_and_limits_and_events_do_not_prevent_the_end(brokers):
    brokers.old.daemon.stop()
    brokers.old.daemon.write_config(QUICK_HASHES + "event_exchange: true\ncompatibility: {quorum_queues: rabbitmq_4}\n")
    brokers.old.daemon.start()
    brokers.url = "http://mover:s3cret%2Fword@{}:{}".format(*address_of(brokers.old.daemon))
    brokers.old("PUT", "vhost-limits/%2F/max-connections", {"value": 4})
    old = brokers.channel(brokers.old)
    old.bind(old.queue("audit", durable=True), "amq.rabbitmq.event", "#")
    quorum = {"x-queue-type": "quorum"}
    queues = {"last": {"x-delivery-limit": 1}, "a+b": {}, "more": {"x-delivery-limit": 50}}
    for queue, arguments in queues.items():
        fill(old, old.queue(queue, durable=True, arguments=quorum | arguments), range(5))
    old.consume("last")
    old.deliveries(5, timeout=60)
    old.connection.close()
    brokers.new.daemon.reload(QUICK_HASHES + "limits: {disk_free_limit: 4000000TiB}\n", "disk alarm")

    command = brokers.start("--force")
    brokers.await_output("check its alarms")
    assert [it["pending"] for it in brokers.new("GET", "shovels")] in ([], [0])
    command.send_signal(signal.SIGINT)
    brokers.end(75)
    brokers.new.daemon.reload(QUICK_HASHES, "configuration reloaded")
    assert "'audit' in vhost '/' gets RabbitMQ's own events" in brokers.run("--force")
    copies = [brokers.new("GET", "queues/%2F/" + it.replace("+", "%2B")) for it in queues]
    assert [(it["messages"], it["delivery_limit"]) for it in copies] == [(5, 1), (5, 20), (5, 50)]
    assert "connection limit" not in brokers.old.daemon.output()


@pytest.mark.timed
def test_a_copy_does_not_expire_while_the_migration_runs(brokers):
    old = brokers.channel(brokers.old)
    old.consume(old.queue("reports", durable=True))
    brokers.start()
    brokers.await_output("definitions are imported")
    fill(brokers.channel(brokers.new), "reports", [1])
    brokers.new("PUT", "policies/%2F/p", {"pattern": ".", "definition": {"expires": 3000}})
    brokers.new("PUT", "queues/%2F/unused", {"durable": True})
    eventually(lambda: brokers.new.send("GET", "queues/%2F/unused")[0] == 404)
    assert brokers.new("GET", "queues/%2F/reports")["messages"] == 1


def test_a_lost_connection_leaves_no_moved_message_behind_when_the_queue_is_full(brokers):
    old, new = brokers.channel(brokers.old), brokers.channel(brokers.new)
    old.queue("q", durable=True)
    new.queue("q", durable=True, arguments=FULL_AT_THREE)
    with Relay(brokers.old.daemon.address) as relay:
        put_shovel(brokers.new, src_uri=uri_of(relay.address), dest_uri="amqp://?keep_routing=true&migration=true",
                   src_queue="q", dest_queue="q")
        await_state(brokers.new, "running")
        # The message waits in the relay until it is the last that fits.
        with relay.upstream:
            with relay.downstream:
                fill(old, "q", [3])
                old.await_ready("q", 0, timeout=60)
                fill(new, "q", [0, 1, 2])
                await_state(brokers.new, "blocked", "full")
            eventually(lambda: status(brokers.new)["pending"] == 1)
            assert take(new, "q", 1) == [0]
            eventually(lambda: status(brokers.new)["forwarded"] == 1)
            relay.cut()
        old.await_ready("q", 1, timeout=60)
        relay.target = brokers.old.daemon.address
        eventually(lambda: brokers.old("GET", "queues/%2F/q")["messages"] == 0)
    assert new.bodies("q") == ["1", "2", "3"]
