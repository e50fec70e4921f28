"""Limits of users and vhosts: connections, channels, queues. -1 is none, 0 refuses all."""
import pytest
from amqp_wire import ClosedByBroker
from daemon import CONFIG

RELOADED = "configuration reloaded"


def user_limit(limits):
    return CONFIG.replace("    password: secret\n", f"    password: secret\n    limits: {{{limits}}}\n")


def vhost_limit(limits):
    return CONFIG.replace("  - name: other\n", f"  - {{name: other, limits: {{{limits}}}}}\n")


@pytest.fixture
def as_limited(connect):
    def login(daemon, **options):
        return connect(daemon.address, user="limited", password="secret", **options)
    return login


def refused(login, daemon, text, **options):
    login(daemon, until="open-sent", **options).closed_with(530, "NOT_ALLOWED - " + text, "connection.open")


def user_full(limit):
    return f"connection refused for user 'limited': user connection limit ({limit}) is reached"


def vhost_full(limit, user="guest"):
    return f"access to vhost 'other' refused for user '{user}': connection limit ({limit}) is reached"


def channels_full(limit):
    return ("NOT_ALLOWED - number of channels opened for user 'limited' has reached the maximum allowed user "
            f"limit of ({limit})")


def test_a_user_has_no_more_connections_than_it_may(start_daemon, connect, as_limited):
    daemon = start_daemon(user_limit("max_connections: 2"))
    first, _ = as_limited(daemon), as_limited(daemon)
    refused(as_limited, daemon, user_full(2))
    connect(daemon.address).check()
    first.close()
    as_limited(daemon).check()


def test_logins_on_several_loops_share_a_limit_and_a_close_frees_its_place_at_once(start_daemon, as_limited):
    daemon = start_daemon(user_limit("max_connections: 3"))
    for _ in range(20):
        clients = [as_limited(daemon, until="open-sent") for _ in range(7)]
        admitted = [client for client in clients
                    if client.wait(0, "connection.open-ok", "connection.close").name == "connection.open-ok"]
        assert len(admitted) == 3
        waiting = as_limited(daemon, until="tune-ok")
        admitted.pop().close()
        waiting.method(0, "connection.open", virtual_host="/")
        waiting.wait(0, "connection.open-ok")
        for client in [*admitted, waiting]:
            client.close()


def test_zero_connections_keep_a_user_out(start_daemon, connect, as_limited):
    daemon = start_daemon(user_limit("max_connections: 0"))
    refused(as_limited, daemon, user_full(0))
    connect(daemon.address).check()


def test_a_vhost_has_no_more_connections_than_it_may(start_daemon, connect):
    daemon = start_daemon(vhost_limit("max_connections: 1"))

    def login(daemon, **options):
        return connect(daemon.address, vhost="other", **options)

    first = login(daemon)
    refused(login, daemon, vhost_full(1))
    connect(daemon.address).check()
    first.drop()
    for _ in range(100):
        again = login(daemon, until="open-sent")
        if again.wait(0, "connection.open-ok", "connection.close").name == "connection.open-ok":
            break
    again.check()


def test_zero_connections_close_a_vhost(start_daemon, connect):
    daemon = start_daemon(vhost_limit("max_connections: 0"))
    refused(lambda d, **o: connect(d.address, vhost="other", **o), daemon, vhost_full(0))


def test_the_limit_of_the_vhost_is_named_before_that_of_the_user(start_daemon, connect):
    config = CONFIG.replace("  - name: other\n", "  - {name: other, limits: {max_connections: 0}}\n").replace(
        "    tags: [administrator]\n", "    tags: [administrator]\n    limits: {max_connections: 0}\n")
    daemon = start_daemon(config)
    refused(lambda d, **o: connect(d.address, vhost="other", **o), daemon, vhost_full(0))


def test_a_user_has_no_more_channels_than_it_may_on_all_its_connections(start_daemon, connect, as_limited):
    daemon = start_daemon(user_limit("max_channels: 3"))
    one, other = as_limited(daemon), as_limited(daemon)
    one.channel()
    one.channel()
    last = other.channel()
    one.method(9, "channel.open")
    one.closed_with(530, channels_full(3))
    # The other connection lives, and channels of the closed one are free again.
    last.sync()
    other.channel()
    other.channel()
    other.method(9, "channel.open")
    other.closed_with(530, channels_full(3))
    connect(daemon.address).check()


def test_a_closed_channel_makes_room_for_another(start_daemon, as_limited):
    daemon = start_daemon(user_limit("max_channels: 1"))
    connection = as_limited(daemon)
    for number in (1, 1, 2):
        connection.channel(number).close()
    channel = connection.channel(3)
    channel.send("queue.declare", queue="no-right")
    close = channel.wait("channel.close")
    assert close.reply_code == 403
    connection.answer_close(3, close)
    connection.channel(4).sync()


def test_zero_channels_refuse_all(start_daemon, as_limited):
    daemon = start_daemon(user_limit("max_channels: 0"))
    connection = as_limited(daemon)
    connection.method(1, "channel.open")
    connection.closed_with(530, channels_full(0))


def test_minus_one_is_no_limit(start_daemon, as_limited):
    daemon = start_daemon(user_limit("max_connections: -1, max_channels: -1"))
    for _ in range(5):
        as_limited(daemon).channel().sync()


def test_a_vhost_has_no_more_queues_than_it_may(start_daemon, connect):
    daemon = start_daemon(vhost_limit("max_queues: 2"))
    connection = connect(daemon.address, vhost="other")
    channel = connection.channel()
    channel.queue("one", exclusive=True)
    channel.queue("two")

    def full(name):
        return f"PRECONDITION_FAILED - cannot declare queue '{name}': queue limit in vhost 'other' (2) is reached"

    connection.channel().refused("queue.declare", 406, full("three"), queue="three")
    with pytest.raises(ClosedByBroker, match=r"cannot declare queue 'amq\.gen-.*queue limit in vhost 'other' \(2\)"):
        connection.channel().queue("")
    # What is there can be declared again, and a deleted one makes room.
    channel.queue("two")
    channel.call("queue.delete", queue="two")
    channel.queue("three")


def test_zero_queues_refuse_all(start_daemon, connect):
    daemon = start_daemon(vhost_limit("max_queues: 0"))
    connect(daemon.address, vhost="other").channel().refused(
        "queue.declare", 406,
        "PRECONDITION_FAILED - cannot declare queue 'q': queue limit in vhost 'other' (0) is reached", queue="q")


def test_limits_are_taken_from_the_file_again_at_a_reload(start_daemon, connect, as_limited):
    daemon = start_daemon()
    connection = as_limited(daemon)
    connection.channel()
    other = connect(daemon.address, vhost="other").channel()
    daemon.reload(user_limit("max_connections: 1, max_channels: 1"), RELOADED)
    refused(as_limited, daemon, user_full(1))
    connection.method(2, "channel.open")
    connection.closed_with(530, channels_full(1))
    daemon.reload(vhost_limit("max_queues: 0, max_connections: 1"), RELOADED)
    other.refused("queue.declare", 406,
                  "PRECONDITION_FAILED - cannot declare queue 'q': queue limit in vhost 'other' (0) is reached",
                  queue="q")
    refused(lambda d, **o: connect(d.address, vhost="other", **o), daemon, vhost_full(1))
    daemon.reload(CONFIG, RELOADED)
    connect(daemon.address, vhost="other").channel().queue("q")
    as_limited(daemon).channel().sync()
    as_limited(daemon).channel().sync()
