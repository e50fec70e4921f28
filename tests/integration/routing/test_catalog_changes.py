"""A change at run time visits only what it affects, and must end where a restart ends."""
import re

import pytest
from management import EVERYTHING, QUICK_HASHES, Api


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES))


def test_a_policy_reaches_exactly_the_names_that_match_it(api):
    names = ["a", "ab", "abb", "abc", "a.b", "a-b", "ac", "b", "xab", "a1"]
    api("POST", "definitions/%2F", {kind: [{"name": name} for name in names] for kind in ("queues", "exchanges")})
    for pattern in ("^ab", "^ab?", "^ab*c", "^ab{0}c", r"^a\.b", r"^a\.?b", "^a.b", "^ab|^b", "ab$", "^a$", r"^a\d",
                    "^a[bc]", "^ab+", "^(a|b)$", "", "^z"):
        api("PUT", "policies/%2F/p", {"pattern": pattern, "definition": {"max-length": 1, "alternate-exchange": "e"}})
        for kind in ("queues", "exchanges"):
            reached = {it["name"] for it in api("GET", f"{kind}/%2F") if it.get("policy") and it["name"] in names}
            assert reached == {name for name in names if re.search(pattern, name)}, (kind, pattern)


def test_a_weaker_policy_takes_over_when_the_stronger_one_changes_or_goes(api):
    api("PUT", "queues/%2F/q")
    api("PUT", "vhosts/other")
    for method, path, priority, winner in (("PUT", "%2F/low", 1, "low"), ("PUT", "other/high", 5, "low"),
                                           ("PUT", "%2F/high", 5, "high"), ("PUT", "%2F/high", 0, "low"),
                                           ("DELETE", "%2F/low", 0, "high"), ("DELETE", "other/high", 0, "high"),
                                           ("DELETE", "%2F/high", 0, None)):
        api(method, "policies/" + path, {"pattern": "^q", "priority": priority, "definition": {"max-length": 1}})
        assert api("GET", "queues/%2F/q")["policy"] == winner


def test_what_names_a_deleted_user_or_vhost_goes_with_it(api):
    users, vhosts = ("a", "ab", "b"), ("v", "vv")
    pairs = [{"user": user, "vhost": vhost} | EVERYTHING for user in users for vhost in vhosts]
    api("POST", "definitions", {
        "users": [{"name": it} for it in users], "vhosts": [{"name": it} for it in vhosts], "permissions": pairs,
        "topic_permissions": [it | {"exchange": name} for it in pairs for name in "xy"],
        "policies": [{"name": "p", "vhost": it, "pattern": "", "definition": {"expires": 9}} for it in vhosts]})
    api("DELETE", "users/a")
    api("DELETE", "vhosts/v")
    api("DELETE", "topic-permissions/vv/b/x")
    api("PUT", "users/a", {"tags": ""})
    api("PUT", "vhosts/v")
    before = api("GET", "definitions?password_hashes=false")
    assert [(it["vhost"], it["user"]) for it in before["permissions"] if it["user"] != "guest"] == [
        ("vv", "ab"), ("vv", "b")]
    assert [it["user"] + it["exchange"] for it in before["topic_permissions"]] == ["abx", "aby", "by"]
    assert [it["vhost"] for it in before["policies"]] == ["vv"]
    api.kill_and_start()
    assert api("GET", "definitions?password_hashes=false") == before


def test_a_new_user_does_not_inherit_from_one_that_left_the_file(start_daemon):
    admin = "{name: guest, password: guest, tags: administrator}"
    api = Api(start_daemon(f"{QUICK_HASHES}users: [{admin}, {{name: app, password: pw}}]\n"))
    api("PUT", "permissions/%2F/app", EVERYTHING)
    api.daemon.reload(f"{QUICK_HASHES}users: [{admin}]\n", "configuration reloaded")
    api("PUT", "users/other", {"tags": ""})
    api("PUT", "users/app", {"tags": "", "password": "new"})
    assert api("GET", "users/app/permissions") == []
    api.kill_and_start()
    assert api("GET", "users/app/permissions") == []
