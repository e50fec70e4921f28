"""A broker in which one thread stands still fails its health checks, and a leader hands over."""
import ctypes
import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest
from nodes import eventually, publish, read

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
ANY_THREAD = 0x40000000


def ptrace(request, thread):
    return ctypes.CDLL(None).ptrace(*map(ctypes.c_long, (request, thread, 0, 0))) == 0


@contextmanager
def stopped_thread(node, name):
    names = Path(f"/proc/{node.process.pid}/task").glob("*/comm")
    thread = next(int(file.parent.name) for file in names if file.read_text().strip().endswith(name))
    # The kernel releases the thread when its tracer ends, also if the node is restarting by then.
    with ThreadPoolExecutor(1) as tracer:
        if not tracer.submit(ptrace, PTRACE_SEIZE, thread).result():
            pytest.skip("this system does not allow ptrace")
        assert tracer.submit(ptrace, PTRACE_INTERRUPT, thread).result()
        tracer.submit(os.waitpid, thread, ANY_THREAD).result()
        yield
        tracer.submit(ptrace, PTRACE_DETACH, thread).result()


def test_a_leader_with_a_hung_loop_hands_over(cluster):
    leader = cluster.leader()
    publish(leader, "q", range(10))
    with stopped_thread(leader, "loop-1"):
        successor = eventually(lambda: next(
            (node for node in cluster.nodes if node is not leader and node.is_healthy("leader")), None), limit=120)
    assert "event loop 1 does not answer" in leader.output()
    assert read(successor, "q") == list(range(10))
    cluster.settle()


def test_the_checks_of_a_single_broker_fail_while_a_loop_hangs(daemon):
    node = daemon("single").start()
    node.wait_log("Server startup complete")
    publish(node, "q", range(1))
    with stopped_thread(node, "loop-1"):
        status, text = node.http("management", "/api/health/checks/ready-to-serve-clients", timeout=120)
        assert status == 503 and "event loop 1" in text
        for check in ("ping", "check_running"):
            assert "event loop 1" in node.ctl(check, code=69)
    node.wait_log("makes progress again")
    node.ctl("check_running")
