"""leveretctl over the local socket."""
import json
import subprocess
from daemon import binary

import pytest
from management import QUICK_HASHES, Api


@pytest.fixture
def ctl(start_daemon):
    def run(*words, code=0):
        done = subprocess.run([binary().with_name("leveretctl"), "-q", "--data-dir", run.daemon.data, *words],
                              capture_output=True, text=True, check=False)
        assert done.returncode == code, done.stderr
        return done.stdout

    run.daemon = start_daemon(QUICK_HASHES)
    return run


def test_a_set_up_script_works_and_its_export_undoes_a_reset(ctl, connect, tmp_path):
    ctl("add_vhost", "shop")
    ctl("add_user", "app", "pw")
    ctl("add_user", "app", "pw", code=70)
    ctl("set_user_tags", "app", "monitoring")
    ctl("set_permissions", "-p", "shop", "app", ".*", ".*", ".*")
    ctl("set_policy", "short", "^q", '{"max-length":1}', "--priority", "2")
    ctl("authenticate_user", "app", "wrong", code=65)
    ctl("export_definitions", tmp_path / "all.json")
    ctl("reset", code=69)
    for step in ("stop_app", "reset", "start_app"):
        ctl(step)
    assert ctl("list_users") == "user\ttags\nguest\t[administrator]\n"
    ctl("import_definitions", tmp_path / "all.json")
    assert json.loads(ctl("list_policies", "--formatter", "json"))[0]["priority"] == 2
    connect(ctl.daemon.address, user="app", password="pw", vhost="shop").channel().queue("q")


def test_a_name_is_no_formula_and_checks_fail_without_a_broker(ctl):
    Api(ctl.daemon)("PUT", "queues/%2F/=1")
    assert ctl("list_queues", "-s", "--formatter=csv") == '"\'=1","0"\n'
    ctl("list_queues", "colour", code=64)
    assert ctl("ping") == "Ping succeeded\n"
    ctl("shutdown")
    ctl.daemon.wait_exit()
    ctl("check_running", code=69)
