"""The examples of the manual work as they are written. page_reader.py says how a page marks them.

A block of kind "yaml" is a configuration that passes --check-config by itself. A block of kind "yaml excerpt" is one
that cannot, for example because it names files or is meant for another program.
"""
import ast
import os
import re
import subprocess
import sys

import pytest
from daemon import binary
from markdown_pages import ROOT, blocks, manual_pages, name_of, read
from page_reader import PageReader, matches

# The pages that a reader can follow on one broker, and the least number of outputs that each shows.
TUTORIALS = {
    "README.md": 3,
    "docs/getting-started.md": 11,
    "docs/amqp-1-0.md": 1,
    "docs/changing-configuration.md": 19,
    "docs/checking-configuration.md": 2,
    "docs/consumer-patterns.md": 3,
    "docs/content-routing.md": 2,
    "docs/dead-letters.md": 5,
    "docs/discarded-messages.md": 6,
    "docs/event-exchange.md": 2,
    "docs/exchanges.md": 1,
    "docs/queues-and-policies.md": 3,
    "docs/scatter-gather.md": 1,
    "docs/streams.md": 1,
    "docs/tracing.md": 1,
}


def blocks_of_kind(kind):
    return [pytest.param(block.text, id=f"{name_of(page)}:{block.line}")
            for page in (ROOT / "README.md", *manual_pages()) for block in blocks(read(page)) if block.kind == kind]


def run_leveret(*arguments):
    return subprocess.run([binary(), *arguments], text=True, capture_output=True, timeout=60, check=False)


@pytest.mark.parametrize("page", TUTORIALS)
def test_a_page_prints_what_it_shows(page, tmp_path):
    reader = PageReader(tmp_path)
    try:
        reader.follow(read(page))
    finally:
        reader.stop()
    assert reader.outputs_checked >= TUTORIALS[page]


def test_the_first_message_also_works_with_the_configuration_of_the_readme(tmp_path):
    reader = PageReader(tmp_path)
    found = blocks(read("README.md"))
    reader.daemon.write_config(next(block.text for block in found if block.kind == "yaml"))
    (tmp_path / "hello.py").write_text(next(block.text for block in found if block.kind == "python"))
    try:
        assert "[warning]" not in reader.start_broker(configured=True)
        assert reader.run("python3 hello.py") == "Hello, Leveret\nReturned: NO_ROUTE\n"
        assert "administrator" in reader.run("curl -s -u guest:guest localhost:15672/api/whoami")
    finally:
        reader.stop()


@pytest.mark.parametrize("text", blocks_of_kind("yaml"))
def test_a_complete_yaml_block_is_a_valid_configuration(text, tmp_path):
    (tmp_path / "leveret.yaml").write_text(text, encoding="utf-8")
    result = run_leveret("--config", tmp_path / "leveret.yaml", "--check-config")
    if result.returncode != 0 and "without clustering" in run_leveret("--version").stdout:
        # Such a build reads the whole file before it refuses the section. Other errors begin with the file's name.
        assert result.stderr.splitlines()[-1].startswith("cluster: "), result.stderr
    else:
        assert (result.returncode, result.stdout) == (0, "configuration is valid\n"), result.stderr


def test_the_manual_has_yaml_blocks():
    assert len(blocks_of_kind("yaml")) >= 15


def test_the_example_configuration_gets_no_warning():
    result = run_leveret("--config", ROOT / "config/leveret.example.yaml", "--check-config")
    assert (result.returncode, result.stdout, result.stderr) == (0, "configuration is valid\n", "")


def test_the_suggestion_in_the_packaged_configuration_gets_no_warning(tmp_path):
    text = re.sub(r"(?m)^# (\w+:|  .*)$", r"\1", read("server/packaging/leveret.yaml"))
    assert "\nusers:\n" in text
    (tmp_path / "leveret.yaml").write_text(text, encoding="utf-8")
    result = run_leveret("--config", tmp_path / "leveret.yaml", "--check-config")
    assert (result.returncode, result.stderr) == (0, "")


def test_the_fixture_of_the_page_on_testing_works(tmp_path):
    example = next(block.text for block in blocks(read("docs/testing.md")) if block.kind == "python")
    (tmp_path / "test_orders.py").write_text(example.replace("*ports", '"--loops=4", *ports'), encoding="utf-8")
    environment = {"PATH": f"{binary().resolve().parent}:{os.environ['PATH']}", "PYTEST_ADDOPTS": ""}
    result = subprocess.run([sys.executable, "-m", "pytest", "--basetemp", "brokers", "test_orders.py"], cwd=tmp_path,
                            env=os.environ | environment, text=True, capture_output=True, timeout=120, check=False)
    assert result.returncode == 0 and "1 passed" in result.stdout, result.stdout


@pytest.mark.parametrize("text", blocks_of_kind("python excerpt"))
def test_a_python_excerpt_parses(text):
    assert ast.parse(text).body


@pytest.mark.parametrize(("shown", "printed", "expected"), [
    ("name  count\njobs  3\n", "name\tcount\njobs\t3\n", True),
    ("...\n... ready\n", "starting\n12:00 ready\n", True),
    ("jobs 3\n", "jobs 30\n", False),
    ("one\n", "one\ntwo\n", False),
    ("one ...\n", "one more\ntwo\n", False),
    ("", "a warning\n", False),
])
def test_how_output_is_compared(shown, printed, expected):
    assert matches(shown, printed) == expected
