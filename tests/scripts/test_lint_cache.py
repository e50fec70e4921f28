"""tests/lint.py with a stand-in for clang-tidy: which files it checks again."""
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

LINTER = """#!/bin/sh
[ "$1" != --version ] || exit 0
for word; do case $word in */UnifiedSource*) cut -d '"' -f 2 "$word" >>checked ;; esac; done
! grep -r wrong queue
"""


def test_only_content_that_has_passed_is_skipped(tmp_path):
    files = {"queue/a.cc": '#include "queue/a.h"', "queue/a.h": '#include "deep.h"', "queue/deep.h": "",
             "queue/b.cc": "", ".clang-tidy": "", "compile_commands.json": "[]", "tests/clang-tidy-19": LINTER}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    (tmp_path / "tests/clang-tidy-19").chmod(0o755)
    script = shutil.copy(Path(__file__).parents[1] / "lint.py", tmp_path / "tests")
    environment = {**os.environ, "XDG_CACHE_HOME": str(tmp_path), "PATH": f"{tmp_path}/tests:{os.environ['PATH']}"}

    def lint_after(name, text):
        (tmp_path / name).write_text(text)
        (tmp_path / "checked").write_text("")
        code = subprocess.call([sys.executable, script, "--build", tmp_path, "queue/a.cc", "queue/b.cc"],
                               env=environment)
        return code, (tmp_path / "checked").read_text().split()

    assert lint_after("queue/b.cc", "") == (0, ["queue/a.cc", "queue/b.cc"])
    assert lint_after("queue/b.cc", "") == (0, [])
    assert lint_after("queue/deep.h", "wrong") == lint_after("queue/deep.h", "wrong") == (1, ["queue/a.cc"])
    assert lint_after("queue/deep.h", "") == (0, [])
    assert lint_after(".clang-tidy", "Checks: more") == (0, ["queue/a.cc", "queue/b.cc"])


def test_without_a_cache_everything_after_the_linted_commit_is_checked(tmp_path):
    def write(files):
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(exist_ok=True)
            (tmp_path / name).write_text(text)

    def commit(files, tag):
        write(files)
        for words in (["init"], ["add", "."], ["commit", "-m", tag], ["tag", tag]):
            subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *words], cwd=tmp_path,
                           env=environment, check=True, capture_output=True)

    def checked(*options):
        shutil.rmtree(tmp_path / "leveret-lint", ignore_errors=True)
        write({"checked": ""})
        subprocess.check_call([sys.executable, tmp_path / "tests/lint.py", "--build", tmp_path, *options],
                              env=environment)
        return [Path(name).stem for name in (tmp_path / "checked").read_text().split()]

    environment = {"XDG_CACHE_HOME": str(tmp_path), "PATH": f"{tmp_path}/tests:{os.environ['PATH']}"}
    script = (Path(__file__).parents[1] / "lint.py").read_text()
    commit({"tests/lint.py": re.sub(r"(?m)^(FIRST_RELEASE|LINTED_COMMIT) = .*", r'\1 = "\1"', script),
            "tests/clang-tidy-19": LINTER, ".clang-tidy": "", "compile_commands.json": "[]"}, "FIRST_RELEASE")
    (tmp_path / "tests/clang-tidy-19").chmod(0o755)
    commit({"queue/same.cc": "1", "queue/edited.cc": "2"}, "LINTED_COMMIT")
    commit({"queue/added.cc": "3"}, "later")
    write({"queue/edited.cc": "4", "queue/untracked.cc": "5"})
    assert checked() == ["added", "edited", "untracked"]
    assert "same" in checked("--all-checks")
    write({".clang-tidy": "Checks: more"})
    assert "same" in checked()
