"""leveretctl on a pseudo-terminal."""
import fcntl
import os
import pty
import re
import select
import signal
import struct
import subprocess
import termios
import time

import pytest
from daemon import binary
from management import QUICK_HASHES, Api, eventually

LEAVE_FULL_SCREEN = "\x1b[?25h\x1b[?1049l"


class Terminal:
    """One run of leveretctl, with a terminal as its standard input, output and error."""

    def __init__(self, arguments):
        self.master, self.slave = pty.openpty()
        self.resize(24, 100)
        self.initial_modes = self.modes()
        self.received = b""
        # In a group of its own, the process can be suspended even if the test runner's group is orphaned.
        self.process = subprocess.Popen(arguments, executable=binary().with_name("leveretctl"), stdin=self.slave,
                                        stdout=self.slave, stderr=self.slave, preexec_fn=self.prepare_child)

    @staticmethod
    def prepare_child():
        os.setpgid(0, 0)
        for number in (signal.SIGINT, signal.SIGHUP, signal.SIGTSTP):
            signal.signal(number, signal.SIG_DFL)

    def resize(self, rows, columns):
        fcntl.ioctl(self.slave, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def modes(self):
        return termios.tcgetattr(self.slave)

    def type(self, keys):
        os.write(self.master, keys.encode())

    def text(self):
        while select.select([self.master], [], [], 0)[0]:
            self.received += os.read(self.master, 65536)
        return self.received.decode(errors="replace").replace("\r\n", "\n")

    def expect(self, pattern):
        deadline = time.monotonic() + 60
        while not re.search(pattern, self.text()):
            assert time.monotonic() < deadline, self.text()
            time.sleep(0.01)

    def finish(self, code=0):
        eventually(lambda: self.text() is not None and self.process.poll() is not None)
        # The kernel delivers output in order, so all of it has arrived when this marker has.
        os.write(self.slave, b"<end>")
        self.expect("<end>")
        assert self.process.returncode == code, self.text()
        assert self.modes() == self.initial_modes
        # A slow machine may draw a progress line, which the program erases again.
        return re.sub(r"(\r\x1b\[K[^\r\n]* s\))+\r\x1b\[K", "", self.text()).removesuffix("<end>")

    def close(self):
        self.process.kill()
        self.process.wait()
        os.close(self.master)
        os.close(self.slave)


@pytest.fixture
def terminal(start_daemon, connect):
    """Starts leveretctl on a terminal. The broker has the queue `jobs` with three messages."""
    started = []

    def start(*words, program="leveretctl"):
        started.append(Terminal([program, "--data-dir", start.daemon.data, *words]))
        return started[-1]

    start.daemon = start_daemon(QUICK_HASHES)
    start.channel = connect(start.daemon.address).channel()
    for body in (b"one", b"two", b"three"):
        start.channel.publish("", start.channel.queue("jobs"), body)
    start.channel.await_ready("jobs", 3)
    yield start
    for one in started:
        one.close()


def test_lists_messages_and_routes_are_laid_out_for_a_person(terminal):
    terminal.channel.bind(terminal.channel.queue("longer-name"), "amq.topic", "order.*")
    assert terminal("-q", "list_queues").finish() == "name         messages\njobs         3\nlonger-name  0\n"
    assert "jobs\t3\n" in terminal("list_queues", program="rabbitmqctl").finish()
    assert "  routing_key: jobs\n  body: 3 bytes\n    one\n\nMessage " in terminal("peek", "jobs").finish()
    assert "match:     key 'order.*' -> queue 'longer-name'" in terminal("route", "amq.topic", "order.new").finish()
    missed = terminal("route", "amq.topic", "order.new.eu").finish()
    assert "near miss: key 'order.*'" in missed and "No queue would get the message." in missed
    assert terminal("copy", "jobs", "longer-name").finish() == "Copied 3 messages from 'jobs' to 'longer-name'.\n"
    assert "  {max-length:1}\n   ^\n" in terminal("set_policy", "p", "^j", "{max-length:1}").finish(65)
    for queue in ("jobs", "longer-name"):
        assert "Deleted 3 messages" in terminal("purge_queue", queue, "--yes").finish()
    assert "Nothing needs attention." in terminal("attention").finish()
    terminal.channel.publish("", "jobs")
    terminal.channel.publish("amq.topic", "typo")
    terminal.channel.await_ready("jobs", 1)
    assert re.search(r"(?s)loss: exchange 'amq.topic'.*warning: queue 'jobs'", terminal("attention").finish())


def test_text_from_clients_cannot_control_the_terminal(terminal):
    hostile = "evil\x1b]0;x\x07\x9b2J"
    api = Api(terminal.daemon)
    api("PUT", "cluster-name", {"name": hostile})
    terminal.channel.bind(terminal.channel.queue(hostile), "amq.topic", hostile)
    terminal.channel.publish("amq.topic", hostile, hostile.encode(), headers={hostile: hostile})
    terminal.channel.await_ready(hostile, 1)
    for words in (["list_queues"], ["list_queues", "--formatter=csv"], ["list_queues", "--formatter=json"],
                  ["peek", hostile], ["route", "amq.topic", hostile], ["attention"], ["top", "--count=1"],
                  ["export_definitions", "-"], ["cluster_status"]):
        text = terminal(*words).finish()
        assert "evil" in text and not re.search("[\x1b\x07\x9b]", text), words
    assert "Did you mean 'evil\\x1b" in terminal("why", "evil").finish(69)


def test_commands_that_destroy_messages_ask_and_take_no_for_an_answer(terminal):
    for words, answer in [(["purge_queue", "jobs"], "n\n"), (["delete_queue", "jobs"], "\n"),
                          (["remove", "jobs"], "\x04"), (["delete_vhost", "/"], "yy\n"),
                          (["set_policy", "p", "^jobs", '{"max-length": 0}'], "no\n")]:
        run = terminal(*words)
        run.expect(r"3 messages.*\[y/N\]")
        run.type(answer)
        assert "Nothing was changed" in run.finish(1)
        assert terminal.channel.ready("jobs") == 3
    assert "Would delete 3 messages" in terminal("remove", "jobs", "--dry-run").finish()
    assert "y/N" not in terminal("purge_queue", "jobs", program="rabbitmqctl").finish()
    assert "y/N" not in terminal("delete_queue", "jobs").finish()


def test_deleting_an_exchange_asks_if_it_has_bindings_or_delays_messages(terminal):
    api = Api(terminal.daemon)
    for name in ("unused", "bound"):
        api("PUT", f"exchanges/%2F/{name}", {"type": "topic"})
    api("PUT", "exchanges/%2F/later", {"type": "x-delayed-message", "arguments": {"x-delayed-type": "direct"}})
    terminal.channel.bind("jobs", "bound", "k")
    assert "[y/N]" not in terminal("delete_exchange", "unused").finish()
    for name, question in (("bound", r"with 1 binding\?"), ("later", r"its delayed messages\?")):
        for answer, code, status in (("n", 1, 200), ("y", 0, 404)):
            run = terminal("delete_exchange", name)
            run.expect(question)
            run.type(answer + "\n")
            run.finish(code)
            assert api.send("GET", f"exchanges/%2F/{name}")[0] == status


def test_a_pause_asks_only_if_the_queue_can_drop_messages(terminal):
    assert "y/N" not in terminal("pause_queue", "jobs").finish()
    terminal("resume_queue", "jobs").finish()
    terminal("set_policy", "p", "^jobs", '{"message-ttl": 3600000}', "--yes").finish()
    terminal.channel.queue("short", arguments={"x-max-length": 5})
    for queue, setting in (("jobs", "message-ttl"), ("short", "max-length")):
        run = terminal("pause_queue", queue)
        run.expect(rf"has {setting}, .*\[y/N\]")
        run.type("n\n")
        run.finish(1)
    terminal("pause_queue", "jobs", "--yes").finish()
    assert terminal("list_queues", "state").finish().count("paused") == 1


def test_a_yes_covers_only_the_messages_that_the_question_counted(terminal):
    run = terminal("remove_messages", "jobs", "--filter", '{"contains": "t"}')
    run.expect(r"Delete 2 messages from queue 'jobs' in vhost '/'\? \[y/N\]")
    terminal.channel.publish("", "jobs", b"late")
    terminal.channel.await_ready("jobs", 4)
    run.type("y\n")
    assert "Deleted 2 messages from 'jobs'." in run.finish()
    assert terminal.channel.ready("jobs") == 2


def test_reset_asks_and_waiting_shows_progress(terminal):
    terminal("stop_app").finish()
    waiting = terminal("wait", "--pid", "1")
    reset = terminal("reset")
    reset.expect(r"Delete all messages.*\[y/N\]")
    reset.type("n\n")
    reset.finish(1)
    waiting.expect(r"Waiting for the broker to start \(\d+ s\)")
    terminal("start_app").finish()
    assert waiting.finish().startswith("Applications")


def test_top_sorts_by_key_survives_a_suspension_and_quits(terminal):
    terminal.channel.queue("empty")
    top = terminal("top")
    top.expect(r"PROBLEM↓.*\n.*jobs +no_consumer +3 .*\n.*empty")
    top.type("n")
    top.expect(r"QUEUE↑.*\n.*empty.*\n.*jobs")
    top.process.send_signal(signal.SIGTSTP)
    assert os.WIFSTOPPED(os.waitpid(top.process.pid, os.WUNTRACED)[1])
    assert top.modes() == top.initial_modes
    top.resize(24, 20)
    top.process.send_signal(signal.SIGCONT)
    top.expect(r"q quit  sort: a att…")
    top.type("q")
    assert top.finish().endswith(LEAVE_FULL_SCREEN)


def test_top_restores_the_terminal_after_a_signal_or_an_error(terminal):
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, None):
        top = terminal("top")
        top.expect("q quit")
        assert top.modes() != top.initial_modes
        if number:
            top.process.send_signal(number)
            assert top.finish(-number).endswith(LEAVE_FULL_SCREEN)
    terminal("stop_app").finish()
    assert LEAVE_FULL_SCREEN + "Error:" in top.finish(64)


def test_a_slow_move_shows_how_many_messages_are_left(terminal):
    terminal.channel.queue("other")
    for _ in range(200):
        terminal.channel.publish("", "jobs", b"m")
    terminal.channel.await_ready("jobs", 203)
    terminal.daemon.reload(QUICK_HASHES + "vhosts: [{name: /, limits: {max_publish_rate: 1}}]\n",
                           "configuration reloaded")
    terminal("move", "jobs", "other").expect(r"Moving messages of 'jobs': \d+ messages left \(\d+ s\)")


def test_a_policy_that_lets_queues_expire_asks_first(terminal):
    run = terminal("set_policy", "p", "^jobs$", '{"expires":1}')
    run.expect("lets 1 queue expire")
    run.type("n\n")
    run.finish(1)
    assert terminal.channel.ready("jobs") == 3


def test_an_interrupted_password_prompt_restores_the_terminal(terminal):
    # The command ends at the prompt, before it connects.
    run = terminal("migrate", "http://admin@{}:{}".format(*terminal.daemon.address))
    run.expect("password of user 'admin'")
    assert not run.modes()[3] & termios.ECHO
    run.process.send_signal(signal.SIGINT)
    run.finish(-signal.SIGINT)


def test_passwords_of_parameters_are_hidden_only_on_a_terminal(terminal):
    # No policy uses the upstream, so nothing connects to it.
    uris = ["amqp://app:s3cret%40@127.0.0.1:1/v", "amqps://127.0.0.1:1?password=s3cret"]
    Api(terminal.daemon)("PUT", "parameters/federation-upstream/%2F/up", {"value": {"uri": uris}})
    for formatter in ("table", "pretty_table", "json", "csv"):
        shown = terminal("list_parameters", "--formatter", formatter).finish()
        assert "s3cret" not in shown and "amqp://app:REDACTED@127.0.0.1:1/v" in shown
    command = [binary().with_name("leveretctl"), "--data-dir", terminal.daemon.data, "list_parameters"]
    piped = subprocess.check_output(command, text=True)
    assert all(uri in piped for uri in uris)


def test_version_names_leveret_unless_it_stands_in_for_rabbitmqctl(terminal):
    assert terminal("version").finish().startswith("Leveret ")
    assert terminal("version", program="rabbitmqctl").finish() == "3.10.8\n"
