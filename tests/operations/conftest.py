"""The broker under test: a daemon of ours, or the one that MANAGEMENT_URL names, which may be RabbitMQ."""
import os
import sys
import uuid
from pathlib import Path

import pytest

sys.path.append(str(Path(__file__).parents[1] / "integration"))
os.environ.update(LEVERET_MANAGEMENT_PORT="0", LEVERET_METRICS_PORT="0")

from daemon import Daemon  # noqa: E402
from management import QUICK_HASHES, address_of  # noqa: E402
from tenant import Tenant  # noqa: E402


def pytest_configure(config):
    config.addinivalue_line("markers", "ours: needs Leveret")


@pytest.fixture(scope="session")
def url(tmp_path_factory):
    if "MANAGEMENT_URL" in os.environ:
        yield os.environ["MANAGEMENT_URL"]
        return
    daemon = Daemon(tmp_path_factory.mktemp("broker"), QUICK_HASHES).start()
    yield f"http://guest:guest@127.0.0.1:{address_of(daemon)[1]}"
    daemon.stop()


@pytest.fixture
def api(url):
    """Asks as an administrator, in a vhost that goes with the test."""
    tenant = Tenant(url, f"test-{uuid.uuid4().hex[:8]}")
    assert tenant.status("PUT vhosts/$") == 201
    yield tenant
    tenant.clean_up()
