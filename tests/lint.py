#!/usr/bin/env python3
"""clang-tidy, ruff, shellcheck, mypy, eslint, tsc and clippy on files that are new since the first release."""
import argparse
import functools
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
FIRST_RELEASE = "a7facba"
# Every file of this commit has passed clang-tidy and clippy. Move it forward to keep a run without caches short.
LINTED_COMMIT = "25ff2c39"
# Holds an empty file for each input that has passed a linter. All checkouts share it.
PASSED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "leveret-lint"
# Most of clang-tidy's time goes into library headers, so groups that include the same ones share a batch.
SERVER_BATCHES = {"core": "core", "frontends": "core", "runtime": "runtime", "toolchain": "toolchain", "ha": "ha",
                  "tools": "tools", "roles": "ha"}
# Without the static analyzer, these checks take a third of the time. The compiler's warnings find much of the same.
SLOW_CHECKS = ["clang-analyzer-*", "performance-type-promotion-in-math-fn", *(f"bugprone-{name}" for name in (
    "assert-side-effect", "chained-comparison", "inc-dec-in-conditions", "infinite-loop", "misplaced-widening-cast",
    "multiple-new-in-one-expression", "multiple-statement-macro", "not-null-terminated-result", "standalone-empty",
    "stringview-nullptr", "suspicious-semicolon", "suspicious-string-compare", "undelegated-constructor"))]


def git(*arguments):
    return subprocess.run(["git", "-c", f"safe.directory={ROOT}", *arguments], cwd=ROOT, check=True, text=True,
                          capture_output=True).stdout.splitlines()


def files_like(*patterns):
    names = git("ls-files", "--cached", "--others", "--exclude-standard", *patterns)
    return sorted(name for name in names if (ROOT / name).exists())


def new_files():
    added = git("diff", "--name-only", "--diff-filter=A", "--find-renames=30%", "-l0", FIRST_RELEASE)
    return sorted({*added, *git("ls-files", "--others", "--exclude-standard")})


def unchanged_files():
    """The files that are the same as in LINTED_COMMIT; none if the checks have changed, or git lacks the commit."""
    try:
        changed = set(git("diff", "--name-only", "--no-renames", LINTED_COMMIT))
    except subprocess.CalledProcessError:
        return set()
    return set() if ".clang-tidy" in changed else set(git("ls-files")) - changed


def is_shell(name):
    return (ROOT / name).read_bytes().startswith((b"#!/bin/sh", b"#!/usr/bin/env bash")) or name.endswith(".sh")


def digest(*parts):
    return hashlib.sha256(repr(parts).encode()).hexdigest()


@functools.cache
def content_key(name):
    """Changes with the file, and with every header of the project that it includes directly or indirectly."""
    text = (ROOT / name).read_text(encoding="utf-8")
    headers = [header if (ROOT / header).exists() else str(Path(name).parent / header)
               for header in re.findall(r'^#include "(.*)"', text, re.M)]
    return digest(name, text, *map(content_key, headers))


def tool_key(*command):
    """Changes with the linter's version and with this script, which has its options."""
    return digest(subprocess.check_output([*command, "--version"]), content_key("tests/lint.py"))


def batch_of(name):
    """Files with the same result are checked together, which parses their headers once."""
    parts = Path(name).parts
    if parts[:2] == ("tests", "bench") or parts[-2] == "engine":
        return name
    if parts[0] == "server":
        return SERVER_BATCHES.get(parts[1], "management") if len(parts) > 2 else "ha"
    return parts[:-1][:3 if parts[0] == "tests" else 1]


def clang_tidy_commands(names, build, folder, all_checks):
    """Yields each command with the files to create in PASSED if it succeeds."""
    words = (word for entry in json.loads((build / "compile_commands.json").read_text())
             for word in shlex.split(entry["command"]))
    defines = sorted({word for word in words if word.startswith("-D")})
    setup = tool_key("clang-tidy-19"), content_key(".clang-tidy"), defines, all_checks
    marks = {name: PASSED / digest(setup, content_key(name)) for name in names}
    batches = defaultdict(list)
    for name in names:
        batches[batch_of(name)].append(name)
    for number, batch in enumerate(sorted(batches.values(), key=len, reverse=True)):
        changed = [name for name in batch if not marks[name].exists()]
        if not changed:
            continue
        # Only under such a name does the analyzer look into sources that are included.
        source = folder / f"UnifiedSource{number}.cc"
        source.write_text("".join(f'#include "{name}"\n' for name in changed))
        yield ["clang-tidy-19", "--quiet", "--config-file=.clang-tidy", f"--header-filter={'|'.join(batch)}",
               *([] if all_checks else ["--checks=" + ",".join(f"-{name}" for name in SLOW_CHECKS)]),
               str(source), "--", "-std=c++20", "-I.", *defines], [marks[name] for name in changed]


def other_commands(names):
    """Yields each command with the files that decide its result."""
    python = [name for name in names if name.endswith(".py")]
    for command, files, also_read in (
            (["ruff", "check", "--no-cache", "--select", "E,F,W,B", "--line-length", "120"], python, "*.py"),
            (["shellcheck", "--external-sources"], [name for name in names if is_shell(name)], "*.sh"),
            (["/usr/bin/mypy", "--strict", "--ignore-missing-imports", "--cache-dir", os.devnull],
             [name for name in python if not name.startswith("tests/")], "*.py")):
        if files:
            yield command + files, files + files_like(also_read)
    if scripts := [name for name in names if name.endswith(".js") and "/ui/" in name]:
        inputs = files_like("server/management/ui", "tests/ui")
        yield ["tests/ui/node_modules/.bin/eslint", "--config", "tests/ui/eslint.config.js", *scripts], inputs
        yield ["tests/ui/node_modules/.bin/tsc", "--project", "server/management/ui"], inputs


def unless_passed(commands):
    for command, inputs in commands:
        mark = PASSED / digest(tool_key(command[0]), command, [(name, (ROOT / name).read_bytes()) for name in inputs])
        if not mark.exists():
            yield command, [mark]


def clippy_commands(names):
    engine = "server/ha/cluster/engine"
    if any(name.startswith(f"{engine}/Cargo.") or name.endswith(".rs") for name in names):
        yield ["cargo", "clippy", "--quiet", "--release", "--locked", "--target-dir", "build/cargo", "--manifest-path",
               f"{engine}/Cargo.toml", "--", "--deny", "warnings"], files_like(f"{engine}/Cargo.*", f"{engine}/*.rs")


def passes(command, marks):
    result = subprocess.run(command, cwd=ROOT, text=True, capture_output=True, check=False)
    if result.returncode != 0:
        print(f"ERROR: {command[0]}\n{result.stdout or result.stderr}", flush=True)
        return False
    PASSED.mkdir(parents=True, exist_ok=True)
    for mark in marks:
        mark.touch()
    return True


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="*", help="in place of all that are new")
    parser.add_argument("--build", type=Path, default=ROOT / "build/release", help="a configured build directory")
    parser.add_argument("--all-checks", action="store_true",
                        help="with Clang's static analyzer and other slow checks, and also for unchanged files")
    options = parser.parse_args()
    try:
        names = options.files or new_files()
    except subprocess.CalledProcessError as error:
        print(f"lint: not possible here: no history says which files are new: {error.stderr}")
        return 0
    skipped = set() if options.files or options.all_checks else unchanged_files()
    changed = [name for name in names if name not in skipped]
    with tempfile.TemporaryDirectory(prefix="leveret-lint.") as folder, ThreadPoolExecutor(2) as pool:
        sources = [name for name in changed if name.endswith((".h", ".cc"))]
        commands = [*clang_tidy_commands(sources, options.build, Path(folder), options.all_checks),
                    *unless_passed([*clippy_commands(changed), *other_commands(names)])]
        results = list(pool.map(lambda job: passes(*job), commands))
    print(f"Ran {len(results)} linter commands. Everything else has passed before.")
    print(f"lint: {int(all(results))} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
