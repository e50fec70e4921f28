"""Follows a page of the manual as a reader would: saves its files, types its commands and compares the output.

The kind of a code block says what the reader does with it:

    python, yaml   If the first line is a comment with a file name, the block is saved under that name.
                   After ", continued" it is added to that file.
    python         Any other block is run, and the next block, of kind text, is what it prints.
    console        Each line that begins with "$ " is run, and the lines below it are what it prints.

Commands for the container "leveret" run on the test's own broker, without Docker.

Blocks of other kinds, such as "sh" and "python excerpt", are not run. In output, "..." stands for any text, or on a
line of its own for any number of lines. The amount of white space between words does not count.
"""
import os
import re
import shlex
import subprocess
import sys
import time

from daemon import Daemon, binary
from markdown_pages import blocks

FILE_NAME = re.compile(r"# ([\w-]+\.(?:py|yaml))(, continued)?\n")
START = re.compile(r"(?:leveret|server/run\.sh)(?: --data-dir data)?(?P<configured> --config leveret\.yaml)?")
# These commands change nothing, and their figures may follow a change a moment later.
REPEATABLE = re.compile(r"leveretctl .*\b(list_|federation_status)")


def matches(shown, printed):
    def lines(text):
        return [" ".join(line.split()) for line in text.splitlines() if line.strip()]

    pattern = "".join(r"(?:.*\n)*" if line == "..." else ".*".join(map(re.escape, line.split("..."))) + "\n"
                      for line in lines(shown))
    return re.fullmatch(pattern, "".join(line + "\n" for line in lines(printed))) is not None


class PageReader:
    """Works in one directory. A broker without a configuration runs there until the page starts another."""

    # Everything else could reach a broker that is not the test's own, or change the machine.
    allowed = re.compile(r"python3 |curl .*localhost:15672/|leveretctl --data-dir data |"
                         r"leveret .*(--check-config|--test-routes \S+)$")

    def __init__(self, directory):
        self.directory = directory
        self.daemon = Daemon(directory, config="")
        self.management_port = None
        self.outputs_checked = 0

    def follow(self, text):
        found = blocks(text)
        for block, following in zip(found, [*found[1:], None], strict=True):
            name = FILE_NAME.match(block.text)
            if name and block.kind.startswith(("python", "yaml")):
                with (self.directory / name[1]).open("a" if name[2] else "w", encoding="utf-8") as file:
                    file.write(block.text)
            elif block.kind == "python":
                assert following and following.kind == "text", f"line {block.line}: the page shows no output"
                (self.directory / "example.py").write_text(block.text, encoding="utf-8")
                self.type_command("python3 example.py", following.text, block.line)
            elif block.kind == "console":
                for command, shown in re.findall(r"(?m)^\$ (.*)\n((?:(?!\$ ).*\n)*)", block.text):
                    self.type_command(command, shown, block.line)

    def stop(self):
        if self.daemon.process:
            self.daemon.stop()

    def type_command(self, command, shown, line):
        command = command.replace("docker exec leveret leveretctl", "leveretctl --data-dir data")
        if re.fullmatch(r'docker (run .* -v "\$PWD":/etc/leveret:ro .*|restart) leveret', command):
            command = "leveret --config leveret.yaml"
        if start := START.fullmatch(command):
            printed = self.start_broker(configured=bool(start["configured"]))
            shown = self.with_real_ports(shown) + "...\n"
        else:
            assert self.allowed.match(command), f"line {line}: `{command}` is not run; use a block of kind sh"
            printed = self.run(command)
            limit = time.monotonic() + 30
            while REPEATABLE.match(command) and not matches(shown, printed) and time.monotonic() < limit:
                time.sleep(0.05)
                printed = self.run(command)
        assert matches(shown, printed), f"line {line}: `{command}` printed\n{printed}\nbut the page shows\n{shown}"
        self.outputs_checked += 1

    def start_broker(self, configured):
        """Returns the log of this start."""
        self.stop()
        if not configured:
            self.daemon.write_config("")
        before = len(self.daemon.output()) if self.daemon.log.exists() else 0
        log = self.daemon.start().output()[before:]
        self.management_port = re.search(r"management API on http://127\.0\.0\.1:(\d+)", log)[1]
        return log

    def with_real_ports(self, text):
        ports = {"5672": self.daemon.address[1], "15672": self.management_port}
        return re.sub(r"(?:localhost|127\.0\.0\.1):(1?5672)\b", lambda match: f"127.0.0.1:{ports[match[1]]}", text)

    def run(self, command):
        """Returns standard output and standard error together, as a terminal shows them."""
        words = shlex.split(command)
        if words[0] != "leveret":
            if not self.daemon.process:
                self.start_broker(configured=False)
            words = [self.with_real_ports(word) for word in words]
        if words[0] == "python3":
            program = (self.directory / words[1]).read_text(encoding="utf-8")
            assert "localhost:5672" in program or "localhost:" in command, "the program would use the usual port"
            words = [sys.executable, "-c", self.with_real_ports(program), *words[2:]]
        elif words[0] != "curl":
            words[0] = binary().resolve().with_name(words[0])
        environment = {**os.environ, "no_proxy": "*"}
        environment.pop("LEVERET_URL", None)
        result = subprocess.run(words, cwd=self.directory, env=environment, stdin=subprocess.DEVNULL, text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120, check=False)
        is_check = "--check-config" in words or "--test-routes" in words
        assert result.returncode == 0 or is_check, f"`{command}` failed:\n{result.stdout}"
        return result.stdout
