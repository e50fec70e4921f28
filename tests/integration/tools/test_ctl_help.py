"""leveretctl's help, its generated pages and its error messages."""
import re
import subprocess
from pathlib import Path

import pytest
from daemon import binary
from management import QUICK_HASHES, Api

ROOT = Path(__file__).parents[3]
REGENERATE = "is stale; run: server/tools/ctl/help/update-manual.sh PATH_OF_LEVERETCTL"


def leveretctl(*words, code=0, stdin=""):
    done = subprocess.run([binary().with_name("leveretctl"), *words], input=stdin, capture_output=True, text=True,
                          check=False)
    assert done.returncode == code, (words, done.stderr)
    return done.stderr if code else done.stdout


def test_the_man_page_and_the_manual_match_the_command_table():
    if (ROOT / "server/packaging/leveretctl.1").read_text() != leveretctl("manual", "man"):
        pytest.fail(f"leveretctl.1 {REGENERATE}")
    if not (ROOT / "docs/cli.md").read_text().endswith("-->\n" + leveretctl("manual", "markdown")):
        pytest.fail(f"docs/cli.md {REGENERATE}")


def test_the_brokers_man_page_has_every_option():
    options = set(re.findall(r"--[a-z-]+", subprocess.check_output([binary(), "--help"], text=True)))
    page = (ROOT / "server/packaging/leveret.1").read_text().replace("\\-", "-")
    assert len(options) > 15 and options <= set(re.findall(r"--[a-z-]+", page))


def test_help_lists_the_commands_in_groups_and_explains_each():
    overview = leveretctl("help")
    assert re.search(r"^Messages:\n  publish +Publish a message", overview, re.M)
    assert max(map(len, overview.splitlines())) <= 80
    text = leveretctl("help", "move")
    assert text == leveretctl("move", "--help") and "--dry-run" in text and "Example:\n  leveretctl move " in text
    assert "messages_ready" in leveretctl("list_queues", "-h")


@pytest.mark.parametrize(("typed", "offered"), [
    ("help redr", "redrive"), ("move a b --dr", "--dry-run"), ("why --dr", ""), ("--formatter j", "json"),
    ("list_queues name messages_un", "messages_unacknowledged"), ("cluster h", "handover")])
def test_completion_follows_the_command_table(typed, offered):
    assert leveretctl("autocomplete", "--", *typed.split()).strip() == offered


def test_errors_name_the_object_and_suggest_the_nearest_name(start_daemon):
    daemon = start_daemon(QUICK_HASHES)
    Api(daemon)("PUT", "queues/%2F/orders.new")
    no_queue = "No queue 'orders.nwe' in vhost '/'. Did you mean 'orders.new'?"
    for line, code, wanted in [
        ("why orders.nwe", 69, no_queue),
        ("delete_queue orders.nwe", 64, no_queue),
        ("move orders.new orders.nwe", 69, no_queue),
        ("route amq.topci k", 69, "No exchange 'amq.topci' in vhost '/'. Did you mean 'amq.topic'?"),
        ("peek -p nowhere orders.new", 69, "No vhost 'nowhere'."),
        ("delete_user geust", 67, "No user 'geust'. Did you mean 'guest'?"),
        ("clear_policy none", 69, "No policy 'none' in vhost '/'."),
        ("set_policy p ^a {max-length:10}", 65, "definition is not valid JSON: syntax error at line 1, column 2"),
        ('set_policy p ^a {"max-lenght":10}', 69, "Did you mean 'max-length'?"),
        ("peek orders.new --filter a=b", 65, "--filter is not valid JSON: syntax error at line 1, column 1"),
        ("import_definitions", 69, "Standard input is not valid JSON: syntax error at line 2, column 3"),
        ("list_queue", 64, "Did you mean 'list_queues'?"),
        ("list_queues nme", 64, "Did you mean 'name'?\nThe columns of list_queues are: name, messages,"),
        ("move a b --dryrun", 64, "Did you mean '--dry-run'?"),
        ("move a", 64, "Usage: move QUEUE TO_QUEUE"),
        ("restore a.lvb", 64, "leveret --restore FILE"),
        ("set_log_level debug", 64, "logging.level"),
        (f"ping --url amqp://127.0.0.1:{daemon.address[1]}", 69, "management URL"),
        (f"ping --url http://127.0.0.1:{daemon.address[1]}", 69, "management URL"),
    ]:
        assert wanted in leveretctl("--data-dir", daemon.data, *line.split(), code=code, stdin="{\n  x}"), line


def test_a_selection_that_would_be_ignored_deletes_nothing(start_daemon, connect):
    daemon = start_daemon(QUICK_HASHES)
    channel = connect(daemon.address).channel()
    channel.publish("", channel.queue("q"), b"m")
    channel.await_ready("q", 1)
    local = ("-s", "--data-dir", daemon.data)
    for empty in ("", "{}", '{"contains": ""}', '{"headers": {}}'):
        assert "--filter is empty" in leveretctl(*local, "remove", "q", "--filter", empty, code=64)
    assert "must be a number" in leveretctl(*local, "remove", "q", "--count", "", code=69)
    assert "has no --filter" in leveretctl(*local, "purge_queue", "q", "--filter", '{"contains": "x"}', code=64)
    # Without a terminal there is no question.
    assert leveretctl(*local, "remove", "q") == "\t1\t1\n"
