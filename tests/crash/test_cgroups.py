"""A machine has one version of cgroups, so these tests use folders that look like each version."""
import pytest
from cgroups import find_parent
from disks import NotPossible


def test_version_1_is_used_if_it_has_the_memory_controller(tmp_path):
    found = find_parent("4:cpu,memory:/jobs/7\n0::/other\n", tmp_path)
    assert found == (tmp_path / "memory/jobs/7", "memory.limit_in_bytes")


def test_version_2_uses_the_nearest_group_that_offers_the_memory_controller(tmp_path):
    for group, controllers in {"": "cpu memory", "user": "memory pids", "user/1": "pids", "user/1/shell": ""}.items():
        (tmp_path / group).mkdir(exist_ok=True)
        (tmp_path / group / "cgroup.subtree_control").write_text(controllers)
    assert find_parent("0::/user/1/shell\n", tmp_path) == (tmp_path / "user", "memory.max")
    assert find_parent("0::/\n", tmp_path) == (tmp_path, "memory.max")


@pytest.mark.parametrize("memberships", ["0::/\n", "1:cpu:/\n"])
def test_a_missing_memory_controller_is_reported(tmp_path, memberships):
    with pytest.raises(NotPossible, match="memory controller"):
        find_parent(memberships, tmp_path)
