"""What happens beside the applications. Each function gets the BystanderScenario, which checks progress afterwards."""
import contextlib
from concurrent.futures import ThreadPoolExecutor

import pika
from applications import DISCONNECTED, FileShovel, UserShovel, connect

PERSISTENT = pika.BasicProperties(delivery_mode=2)


@contextlib.contextmanager
def long_job(scene):
    """An unacked message, which keeps a stop waiting until the end of the block."""
    with connect(scene.address) as channel:
        channel.confirm_delivery()
        channel.queue_declare("long-job", durable=True)
        channel.basic_publish("", "long-job", "job", PERSISTENT)
        tag = channel.basic_get("long-job")[0].delivery_tag
        try:
            yield
        finally:
            for application in scene.applications:
                application.winds_down = True
            with contextlib.suppress(*DISCONNECTED):
                channel.basic_ack(tag)


def close_clients(scene, action, then=lambda: None):
    # A cluster keeps transient messages, so it may withhold them.
    urgent = [it for it in scene.applications if not it.waits_for_stop and (it.delivery_mode or not scene.cluster)]
    with ThreadPoolExecutor() as pool:
        with long_job(scene):
            done = pool.submit(action)
            scene.check_progress(urgent, windows=6)
        done.result()
    then()
    scene.await_service()
    for application in scene.applications:
        application.winds_down = False
        if not scene.cluster:
            application.excuse_unstored()


def stop(scene):
    """In a cluster, this is the leader or the node of the clients."""
    node = scene.random.choice([scene.leader(), scene.nodes[0]])
    close_clients(scene, node.stop, node.start)


def handover(scene):
    leader = scene.leader()
    close_clients(scene, lambda: leader.ctl("cluster", "handover"))


@contextlib.contextmanager
def shovel_backlog(scene, kind):
    scene.api("PUT", "policies/%2F/full", {"pattern": f"^{kind.name}$",
                                           "definition": {"max-length": 0, "overflow": "reject-publish"}})
    stalled = [it for it in scene.applications if it.name == kind.name]
    scene.wait_until(lambda: all(len(it.pending) >= it.window for it in stalled), lambda: "the shovel has no backlog")
    yield
    scene.check_progress([it for it in scene.applications if it not in stalled])
    scene.api("DELETE", "policies/%2F/full")


def reload(scene):
    """The destination of a shovel gets a new password."""
    with shovel_backlog(scene, FileShovel):
        scene.configure(password=f"secret-{scene.random.getrandbits(32)}")
        scene.leader().ctl("reload")


def user_change(scene):
    """The maker of a shovel gets another tag."""
    with shovel_backlog(scene, UserShovel):
        scene.leader().ctl("set_user_tags", "maker", "policymaker")


def costly_rule(scene):
    rule = r"REGEXP_LIKE(body, '[A-Za-z0-9._%+-]{1,64}@[A-Za-z0-9.-]{1,255}\.[a-z]{2,}')"
    with connect(scene.address) as channel:
        queue = channel.queue_declare("", exclusive=True).method.queue
        channel.queue_bind(queue, "amq.topic", "#", {"x-rule": rule})
        scene.check_progress(scene.applications, windows=4)


def read_error(scene):
    """The pages of a backlog cannot be opened for a while."""
    count, received = 1000, set()
    node = scene.leader()
    with connect(scene.address) as channel:
        channel.confirm_delivery()
        channel.queue_declare("backlog", durable=True)
        for number in range(count):
            channel.basic_publish("", "backlog", b"%-100000d" % number, PERSISTENT)
    files = list(node.data.glob("segment-*"))

    def set_mode(mode):
        for path in files:
            with contextlib.suppress(FileNotFoundError):
                path.chmod(mode)

    with connect(scene.address) as channel:
        def read():
            channel.connection.sleep(0.02)
            return len(received)

        set_mode(0o200)
        channel.basic_consume("backlog", lambda *message: received.add(int(message[-1])), auto_ack=True)
        scene.wait_until(lambda: read() < count and "Permission denied" in node.output(), lambda: "no read has failed")
        scene.check_progress(scene.applications)
        set_mode(0o600)
        scene.wait_until(lambda: read() == count, lambda: f"lost: {count - len(received)} messages of the backlog")


@contextlib.contextmanager
def other_team(scene):
    """Yields a function that opens a connection in another vhost, and returns its channel."""
    scene.api("PUT", "vhosts/team")
    scene.api("PUT", "permissions/team/guest", {"configure": ".*", "write": ".*", "read": ".*"})
    with contextlib.ExitStack() as stack:
        def open_channel():
            connection = pika.BlockingConnection(pika.ConnectionParameters(*scene.address, "team", heartbeat=0))
            stack.enter_context(contextlib.suppress(*DISCONNECTED))
            return stack.enter_context(connection).channel()

        yield open_channel
        scene.check_progress(scene.applications, windows=4)
        scene.api("DELETE", "vhosts/team")


def hung_consumers(scene):
    """Some never acknowledge, and hold more than the paging budget. Others never read."""
    with other_team(scene) as open_channel:
        channel, received = open_channel(), []
        channel.confirm_delivery()
        for queue in ("unacked", "unread"):
            channel.queue_declare(queue, durable=True)
            for _ in range(60):
                channel.basic_publish("", queue, bytes(1_000_000), PERSISTENT)
        for _ in range(4):
            open_channel().basic_consume("unread", print)
        channel.basic_consume("unacked", lambda *_: received.append(1))
        scene.wait_until(lambda: channel.connection.sleep(0.01) or len(received) == 60,
                         lambda: f"stuck: a consumer without a prefetch limit got {len(received)} of 60")


def leak(scene):
    """Channels are opened until the broker refuses them."""
    with other_team(scene) as open_channel:
        scene.api("PUT", "vhost-limits/team/max-channels", {"value": 500})
        connection, opened = open_channel().connection, 1
        with contextlib.suppress(*DISCONNECTED):
            while opened <= 500:
                connection.channel()
                opened += 1
        assert opened == 500, f"{opened} channels were opened under a limit of 500"


def full_vhost(scene):
    with other_team(scene) as open_channel:
        scene.api("PUT", "vhost-limits/team/max-bytes", {"value": 100_000})
        channel, notices = open_channel(), []
        channel.connection.add_on_connection_blocked_callback(lambda *notice: notices.append(notice))
        channel.queue_declare("backlog", durable=True)

        def is_blocked():
            channel.basic_publish("", "backlog", bytes(5000), PERSISTENT)
            channel.connection.sleep(0.02)
            return notices

        scene.wait_until(is_blocked, lambda: "the publisher of a full vhost is not blocked")


OF_ANOTHER_TEAM = [hung_consumers, leak, full_vhost]
ON_ONE_BROKER = [stop, reload, user_change, costly_rule, read_error, *OF_ANOTHER_TEAM]
ON_A_CLUSTER = [stop, reload, user_change, costly_rule, handover, *OF_ANOTHER_TEAM]
