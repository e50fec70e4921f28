"""leveret-bench: each mode runs, says what it should, and leaves nothing behind."""
import json
import os
import subprocess

import pytest
from daemon import binary

LATENCY = ["latency_p50_us", "latency_p99_us"]
CONFIRM = ["confirm_p50_us", "confirm_p99_us"]
CHURN = ["cycles", "cycles_per_s", "cycle_p50_us", "cycle_p99_us"]
# What the report has, and what is declared, behind the name that was given.
MODES = {
    "throughput": (["messages_per_s", "published_per_s"], ["-0"]),
    "throughput --ack each --prefetch 100 --size 70000": (["messages_per_s"], ["-0"]),
    "throughput --ack multiple --persistent --confirms 10": (["messages_per_s", *CONFIRM], ["-0"]),
    "throughput --size 300000 --messages 50": (["messages_per_s"], ["-0"]),
    "confirms --persistent --confirms 1": (["messages_per_s", *CONFIRM], ["-0"]),
    "confirms --confirms 1000 --publishers 3": (["messages_per_s", *CONFIRM], ["-0", "-1", "-2"]),
    "latency --rate 500": (["messages_per_s", *LATENCY], ["-0"]),
    "fanout --queues 20": (["deliveries_per_s", *LATENCY], ["-fanout-0", "-fanout-19"]),
    "connections --connections 20": (["connections", "connections_per_s"], ["-0", "-19"]),
    "queues --queues 700 --bindings 2": (["declares_per_s", "binds_per_s", "deletes_per_s"], ["-queues-0"]),
    "queues --queues 50 --exchange-type topic --persistent --connections 3":
        (["declares_per_s", "binds_per_s", "deletes_per_s"], ["-queues-0", "-queues-49"]),
    "queues --queues 20 --exchange-type fanout --bindings 1": (["binds_per_s"], ["-queues-0"]),
    "connection-churn --connections 3": (CHURN, []),
    "channel-churn --connections 3": (CHURN, []),
    "declare-churn --connections 3": (CHURN, ["-churn-0", "-churn-2"]),
    "declare-churn --connections 2 --persistent": (CHURN, ["-churn-0", "-churn-1"]),
    "mixed": (["messages_per_s", "published_per_s", "gets_per_s", "declares_per_s", *LATENCY, *CONFIRM],
              ["-mixed-each", "-mixed-none", "-mixed-multiple", "-mixed-polled", "-mixed-trickle"]),
}
EXCHANGES = ["-fanout", "-queues", "-churn", "-mixed"]


def command(broker, queue, options):
    host, port = broker.address
    pid = ["--pid", str(broker.daemon.process.pid)] if broker.daemon else []
    return [str(binary().parent / "leveret-bench"), *options.split(), "--host", host, "--port", str(port),
            "--queue", queue, "--json", "--timeout", "20", *pid]


@pytest.mark.parametrize("options", MODES)
def test_a_mode_measures_and_leaves_nothing_behind(broker, observer, name, options):
    figures, queues = MODES[options]
    queue = name("bench")
    # A busy machine may do nothing for one second.
    for seconds in (1, 8):
        done = subprocess.run(command(broker, queue, f"{options} --seconds {seconds} --warmup 0"), capture_output=True,
                              text=True, timeout=60, stdin=subprocess.DEVNULL)
        assert done.returncode == 0, done.stdout + done.stderr
        report = json.loads(done.stdout)
        assert report["mode"] == options.split()[0]
        if all(report[figure] > 0 for figure in figures):
            break
    else:
        pytest.fail(f"one of {figures} is 0: {report}")
    if broker.daemon:
        assert report["broker_rss_mib"] > 0
    left = [queue + end for end in queues if observer.exists("queue", queue + end)]
    left += [queue + end for end in EXCHANGES if observer.exists("exchange", queue + end)]
    assert not left


@pytest.mark.parametrize("ack", ["each", "multiple"])
def test_a_partial_drain_leaves_the_other_messages(broker, name, ack):
    queue = name("bench")

    def run(options, exit_code=0):
        done = subprocess.run(command(broker, queue, options), capture_output=True, text=True, timeout=60)
        assert done.returncode == exit_code, done.stdout + done.stderr
        return done.stdout

    run("fill --messages 100")
    run("drain --messages 10 --ack none", exit_code=1)
    assert json.loads(run(f"drain --messages 10 --first 0 --ack {ack}"))["received"] == 10
    assert json.loads(run("drain --messages 90 --first 10"))["next_number"] == 100


@pytest.fixture
def one_core():
    """Processes that the test starts share one core."""
    cores = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {max(cores)})
    yield
    os.sched_setaffinity(0, cores)


@pytest.mark.memory
@pytest.mark.usefixtures("one_core")
def test_a_publisher_at_full_speed_leaves_its_consumer_no_backlog(start_daemon, broker, name):
    """Without confirms nothing but the broker slows it; what the consumer has not acknowledged is all there may be.

    On a core of its own the consumer would be only as fast as that core wakes, which a virtual machine may put off for
    milliseconds. On one core, what holds up the consumer holds up the broker as well.
    """
    options = "throughput --size 16 --ack each --prefetch 1000 --seconds 2"
    daemon = start_daemon()
    done = subprocess.run([*command(broker, name("bench"), options), "--port", str(daemon.address[1]),
                           "--pid", str(daemon.process.pid)],
                          capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL)
    assert done.returncode == 0, done.stdout + done.stderr
    # The broker takes about 20 MiB. A backlog goes to the disk only above 128 MiB.
    assert json.loads(done.stdout)["broker_rss_max_mib"] < 150


@pytest.mark.slow
def test_no_publisher_is_forgotten_where_many_wait_for_a_sync(broker, name):
    """They share syncs, which the loops and the journal's thread do in turn. One that is not told of its sync waits for
    the next look at all sessions, half a second."""
    options = "confirms --persistent --publishers 20 --seconds 10 --warmup 0"
    done = subprocess.run(command(broker, name("bench"), options), capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stdout + done.stderr
    assert json.loads(done.stdout)["confirm_p99_us"] < 400_000


def test_what_was_filled_is_drained_in_order(broker, observer, name):
    queue = name("bench")
    fill, drain = (subprocess.run(command(broker, queue, options), capture_output=True, text=True, timeout=60)
                   for options in ("fill --messages 3000", "drain --first 0"))
    assert (fill.returncode, drain.returncode) == (0, 0), fill.stdout + drain.stdout
    assert json.loads(fill.stdout)["confirmed"] == 3000
    assert json.loads(drain.stdout)["received"] == 3000


@pytest.mark.parametrize("mode, queue", [("connections", "-0"), ("queues", "-queues-0")])
@pytest.mark.parametrize("end", ["input", "signal"])
def test_hold_keeps_everything_until_it_is_told(broker, observer, name, mode, queue, end):
    queue = (prefix := name("bench")) + queue
    options = f"{mode} --{mode} 10 --hold"
    with subprocess.Popen(command(broker, prefix, options), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True) as bench:
        assert "holding" in bench.stderr.readline()
        assert observer.exists("queue", queue)
        if end == "signal":
            bench.terminate()
        output, errors = bench.communicate(timeout=60)
    assert bench.returncode == 0, errors
    assert json.loads(output)[mode] == 10
    assert not observer.exists("queue", queue)


def test_a_broker_that_is_not_there_is_an_error(name):
    done = subprocess.run([str(binary().parent / "leveret-bench"), "mixed", "--port", "1", "--json"],
                          capture_output=True, text=True, timeout=60)
    assert done.returncode == 1
    assert "cannot connect" in json.loads(done.stdout)["failure"]
