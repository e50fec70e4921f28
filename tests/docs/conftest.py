"""Gives the tests of the manual the daemon of the integration tests, on ports that the kernel chooses."""
import os
import sys
from pathlib import Path

import pytest

sys.path.append(str(Path(__file__).resolve().parents[1] / "integration"))
pytest.register_assert_rewrite("daemon", "page_reader")
os.environ.update(LEVERET_MANAGEMENT_PORT="0", LEVERET_METRICS_PORT="0")
