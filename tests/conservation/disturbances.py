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


ON_ONE_BROKER = [stop, reload, user_change, costly_rule, read_error]
ON_A_CLUSTER = [stop, reload, user_change, costly_rule, handover]
