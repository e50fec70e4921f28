"""tests/lint.py with a stand-in for clang-tidy: which files it checks again."""
import os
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
