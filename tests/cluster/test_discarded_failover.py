"""Kept messages are replicated, and a purge that loses its leader loses no message."""
from nodes import PATIENCE, await_service, connect, publish, read

KEPT = "leveret.discarded"


def test_the_next_leader_has_each_message_of_an_interrupted_purge_once(unstarted):
    unstarted.configure("discarded: true\n")
    cluster = unstarted.start()
    leader, survivors = cluster.leader(), cluster.followers()
    publish(leader, "q", range(200), size=30000)
    purging = connect(leader.address).channel()
    purging.send("queue.purge", queue="q")
    connect(leader.address).channel().get_soon(KEPT, no_ack=False, timeout=PATIENCE)
    leader.kill()
    await_service(survivors)
    assert read(survivors[0], KEPT) + read(survivors[0], "q") == list(range(200))
