"""Logins against OpenLDAP's server, with a map of groups in YAML."""
import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from all_protocols import configuration, start_node  # noqa: F401
from auth_mocks import status_of, ui_session
from conf_broker import Certificate, check_config, conf_broker, trusting
from daemon import binary
from ldap_directory import (  # noqa: F401
    DOMAIN,
    EVERYTHING,
    GROUPS,
    ODD_NAME,
    PASSWORD,
    PEOPLE,
    READER,
    admits,
    directory,
    free_port,
    group,
    group_dn,
    may_declare,
    person_dn,
    start_directory,
)
from management import Api, eventually
from shovel_tools import await_state, definition, fill, put_shovel, status, take

# ruff: noqa: F811

SHORT = {"cache": "200ms"}


def troubles(node):
    return json.dumps(node.api("GET", "attention"))


def explain(node, *words):
    result = subprocess.run([binary().with_name("leveretctl"), "--data-dir", node.daemon.data, "explain_login", *words],
                            capture_output=True, text=True, timeout=60, check=False)
    return result.returncode, result.stdout + result.stderr


@pytest.mark.parametrize("way", ["by_pattern", "by_search"])
def test_groups_give_tags_and_permissions_and_nothing_else_does(start_node, directory, way):
    node = start_node(auth={"ldap": getattr(directory, way)()}, vhosts=["/", "other"])
    allowed = {name: [admits(node.daemon, name, vhost=vhost) for vhost in ("/", "other")]
               for name in ("ann", "Bob", "cy", "dee", ODD_NAME, "nobody", "ghost")}
    assert allowed == {"ann": [True, True], "Bob": [True, False], "cy": [True, False], "dee": [True, False],
                       ODD_NAME: [True, False], "nobody": [False, False], "ghost": [False, False]}
    channel = node.amqp("cy")
    assert [may_declare(channel, it) for it in ("shop.a", "cy.a", "Bob.a", "other")] == [True, True, False, False]
    assert Api(node.daemon, "ann")("GET", "whoami") == {
        "name": "ann", "tags": ["administrator", "policymaker"], "is_internal_user": False}
    assert Api(node.daemon, "dee").send("GET", "whoami")[0] == 401
    node.daemon.wait_log("is in no group of auth.ldap.groups")


@pytest.mark.parametrize("way", ["by_pattern", "by_search"])
def test_names_stay_text_and_a_password_is_needed(start_node, directory, way):
    node = start_node(auth={"ldap": getattr(directory, way)()})
    assert not admits(node.daemon, "ann", "")
    assert directory.requests() == 0
    for name in ("*", "a*", "ann)(uid=*", "ann)(|(uid=ann", f"ann,{PEOPLE}", "\\61nn", "ann\n", " "):
        assert not admits(node.daemon, name), name
    assert not admits(node.daemon, "ann", "wrong")
    assert PASSWORD not in node.daemon.output().replace("user 'guest'", "").split("startup complete")[1]


@pytest.mark.parametrize("way", ["by_pattern", "by_search"])
def test_all_spellings_of_a_name_are_one_user(start_node, directory, way):
    node = start_node(auth={"ldap": getattr(directory, way)()})
    channels = [node.amqp(name) for name in ("bob", "BOB", " Bob ")]
    assert [it["user"] for it in node.api("GET", "connections")] == ["Bob"] * 3
    for user_id in ("bob", "Bob"):
        channels[0].publish("", "nowhere", user_id=user_id)
    channels[0].sync()
    channels[0].publish("", "nowhere", user_id="BOB")
    channels[0].closed_with(406, method="basic.publish")


def test_every_protocol_and_the_management_ui_use_the_directory(start_node, directory):
    node = start_node(auth={"ldap": directory.by_search(cache="1h")})
    node.amqp("ann"), node.amqp10("ann"), node.mqtt("device", "ann"), node.stomp("ann")
    eventually(lambda: [it["user"] for it in node.api("GET", "connections")] == ["ann"] * 4)
    assert status_of(node.daemon, ui_session(node.daemon, "ann", PASSWORD), "users") == 200
    assert directory.binds_of("ann") == 1


def test_many_logins_ask_once_and_the_cache_checks_the_password(start_node, directory):
    node = start_node(auth={"ldap": directory.by_search(cache="1h")})
    with ThreadPoolExecutor(20) as pool:
        assert all(pool.map(lambda _: admits(node.daemon, "ann"), range(100)))
    assert directory.binds_of("ann") == 1
    assert not admits(node.daemon, "ann", "wrong")
    directory.set_password("ann", "newer")
    assert admits(node.daemon, "ann", "newer")
    node.daemon.reload(node.daemon.config.read_text(), "configuration reloaded")
    assert not admits(node.daemon, "ann")


@pytest.mark.parametrize("way", ["by_pattern", "by_search"])
def test_a_change_of_groups_reaches_open_connections_and_sessions(start_node, directory, way):
    node = start_node(auth={"ldap": getattr(directory, way)(**SHORT)})
    channel, session = node.amqp("ann"), ui_session(node.daemon, "ann", PASSWORD)
    for queue in ("shop.a", "private"):
        channel.consume(channel.queue(queue), queue)
    directory.set_member("ann", "admins", False)
    assert channel.wait("basic.cancel").consumer_tag == "private"
    eventually(lambda: status_of(node.daemon, session, "users") == 401)
    assert status_of(node.daemon, session) == 200
    directory.set_member("ann", "admins", True)
    eventually(lambda: may_declare(channel, "private"))


def test_a_new_password_ends_no_connection_of_a_user_that_a_service_account_reads(start_node, directory):
    node = start_node(auth={"ldap": directory.by_search(**SHORT)})
    channel = node.amqp("ann")
    directory.set_password("ann", "newer")
    eventually(lambda: not admits(node.daemon, "ann"))
    before = directory.requests()
    eventually(lambda: directory.requests() > before + 6)
    assert may_declare(channel, "still")


def test_a_reload_applies_a_new_map_to_open_connections(start_node, directory):
    node = start_node(auth={"ldap": directory.by_search(cache="1h")})
    channel = node.amqp("Bob")
    channel.consume(channel.queue("shop.a"), "mine")
    narrower = {group_dn("shop"): {"permissions": {"configure": "^only$"}}}
    node.daemon.reload(configuration(auth={"ldap": directory.by_search(groups=narrower)}), "configuration reloaded")
    channel.wait("basic.cancel")
    assert [may_declare(channel, it) for it in ("only", "shop.b")] == [True, False]


def test_a_group_cannot_lift_the_topic_limit_of_another_on_an_exchange_that_it_may_not_use(start_node, directory):
    groups = {group_dn("shop"): {"permissions": [EVERYTHING],
                                 "topic_permissions": [{"exchange": "amq.topic", "write": "^{username}[.]"}]},
              group_dn("admins"): {"permissions": [{"write": "^logs$"}]}}
    channel = start_node(auth={"ldap": directory.by_search(groups=groups)}).amqp("ann")
    channel.publish("amq.topic", "ann.news")
    channel.sync()
    channel.publish("amq.topic", "bob.news")
    channel.closed_with(403, method="basic.publish")


@pytest.mark.parametrize("order", [["internal", "ldap"], ["ldap", "internal"]], ids="_".join)
def test_a_hanging_directory_stops_neither_own_users_nor_open_connections(start_node, directory, order):
    node = start_node(auth={"backends": order, "ldap": directory.by_search(timeout="60s", **SHORT)})
    channel = node.amqp("ann")
    with directory.frozen(), ThreadPoolExecutor(40) as pool:
        waiting = [pool.submit(Api(node.daemon, f"stranger{number}").send, "GET", "whoami") for number in range(40)]
        for number in range(3):
            assert admits(node.daemon, "guest")
            assert node.api("GET", "whoami")["is_internal_user"]
            channel.publish("", channel.queue(f"new{number}"), b"x")
            channel.get_soon(f"new{number}")
        assert not any(it.done() for it in waiting)
        directory.stop()
    eventually(lambda: "ldap_unavailable" in troubles(node))
    eventually(lambda: not admits(node.daemon, "ann"))
    assert may_declare(channel, "later")
    assert directory.try_start()
    eventually(lambda: admits(node.daemon, "ann"))
    assert "ldap_unavailable" not in troubles(node)


def test_a_stop_does_not_wait_for_a_hanging_directory(start_node, directory):
    node = start_node(auth={"ldap": directory.by_search(timeout="60s", **SHORT)})
    node.amqp("ann")
    with directory.frozen(), ThreadPoolExecutor() as pool:
        pool.submit(admits, node.daemon, "Bob")
        threads = Path(f"/proc/{node.daemon.process.pid}/task")
        eventually(lambda: any("ldap-refresh" in it.read_text() for it in threads.glob("*/comm")))
        node.daemon.terminate()
        node.daemon.wait_exit(timeout=50)


def test_the_next_server_takes_over_from_one_that_is_dead_hangs_or_has_restarted(start_node, start_directory):
    first, second = start_directory(), start_directory()
    servers = [f"ldap://127.0.0.1:{free_port()}", first.url, second.url]
    node = start_node(auth={"ldap": first.by_search(servers=servers, timeout="2s", cache=0)})
    assert admits(node.daemon, "ann")
    first.stop()
    assert first.try_start()
    assert admits(node.daemon, "ann")
    with first.frozen():
        assert admits(node.daemon, "Bob")
    assert second.binds_of("Bob") == 1


def test_the_next_server_takes_over_from_one_that_refuses_searches(start_node, start_directory):
    first, second = start_directory(settings="restrict search"), start_directory()
    node = start_node(auth={"ldap": first.by_pattern(servers=[first.url, second.url])})
    assert admits(node.daemon, "ann")


@pytest.mark.parametrize("starts_tls", [False, True], ids=["ldaps", "start_tls"])
def test_tls_needs_a_trusted_certificate_with_the_right_name(start_node, directory, tmp_path, monkeypatch, starts_tls):
    monkeypatch.setenv("LDAPTLS_REQCERT", "never")
    url = directory.url if starts_tls else directory.tls_url
    good = directory.by_pattern(servers=url, start_tls=starts_tls, ca=str(directory.authority.file))
    node = start_node(auth={"ldap": good})
    assert admits(node.daemon, "ann")
    for change, accepted in [({"ca": str(Certificate(tmp_path, "other").file)}, False),
                             ({"servers": url.replace("localhost", "127.0.0.1")}, False),
                             ({"servers": url.replace("localhost", "127.0.0.1"), "server_name": "localhost"}, True)]:
        before = directory.binds_of("ann")
        node.daemon.reload(configuration(auth={"ldap": good | change}), "configuration reloaded")
        assert admits(node.daemon, "ann") == accepted
        assert directory.binds_of("ann") - before == accepted
    node.daemon.wait_log("certificate verify failed")


def test_a_wrong_service_password_or_base_is_an_outage_and_ends_no_login(start_node, directory):
    node = start_node(auth={"ldap": directory.by_search(**SHORT)})
    channel = node.amqp("ann")
    for change, reason in [({"account": READER | {"password": "wrong"}}, "refuses the broker's account"),
                           ({"search": {"base": f"ou=typo,{DOMAIN}"}}, "ou=typo"),
                           ({"group_base": f"ou=wrong,{DOMAIN}"}, "ou=wrong")]:
        node.daemon.reload(configuration(auth={"ldap": directory.by_search(**change)}), "configuration reloaded")
        assert not admits(node.daemon, "Bob")
        assert reason in troubles(node)
        assert may_declare(channel, "still")


def test_filters_other_attributes_and_direct_groups(start_node, directory):
    staff = directory.by_search(user_filter="(!(employeeType=contractor))", nested_groups=False)
    node = start_node(auth={"ldap": staff})
    assert [admits(node.daemon, it) for it in ("ann", "Bob", "cy")] == [True, False, False]
    by_mail = directory.by_search(search={"base": PEOPLE, "attribute": "mail", "value": "{username}@example.org"})
    node.daemon.reload(configuration(auth={"ldap": by_mail}), "configuration reloaded")
    assert Api(node.daemon, "ANN")("GET", "whoami")["name"] == "ann"
    ambiguous = directory.by_search(search={"base": PEOPLE, "attribute": "objectClass"})
    node.daemon.reload(configuration(auth={"ldap": ambiguous}), "configuration reloaded")
    assert not admits(node.daemon, "inetOrgPerson")
    node.daemon.wait_log("several entries")


def test_hundreds_of_nested_groups_take_few_requests(start_node, start_directory):
    teams = [group(f"team{number}", person_dn("nobody")) for number in range(300)]
    directory = start_directory("".join([*teams, group("all", group_dn("team299"))]))
    node = start_node(auth={"ldap": directory.by_pattern(groups={group_dn("all"): {"permissions": EVERYTHING}})})
    assert admits(node.daemon, "nobody")
    assert directory.requests() <= 12


def test_a_certificate_logs_in_only_a_user_of_the_directory(tmp_path, directory):
    root = Certificate(tmp_path, "root")
    server = Certificate(tmp_path, "server", root)
    text = json.dumps({
        "listeners": [{"address": "127.0.0.1", "port": 0, "tls": True}], "auth": {"ldap": directory.by_search()},
        "tls": {"certificate": str(server.file), "key": str(server.key_file), "ca": str(root.file),
                "client_certificates": "required", "login_from": "common_name"}})
    with conf_broker(tmp_path, text, "leveret.yaml") as one:
        assert [one.admits(tls=trusting(root, Certificate(tmp_path, name, root)), mechanism="EXTERNAL", response=b"")
                for name in ("ann", "nobody", "ghost")] == [True, False, False]


def test_explain_login_shows_the_dn_the_groups_and_the_permissions(start_node, directory):
    node = start_node(auth={"ldap": directory.by_search(cache="1h")})
    code, text = explain(node, "CY")
    assert code == 0
    for part in (person_dn("cy"), group_dn("summer"), group_dn("shop"), "policymaker", "(shop|cy)", "not checked"):
        assert part in text
    assert explain(node, "cy", PASSWORD)[0] == 0
    code, text = explain(node, "cy", "wrong")
    assert code == 65 and "Invalid credentials" in text
    code, text = explain(node, "nobody")
    assert code == 65 and person_dn("nobody") in text and "no group" in text
    directory.set_member("nobody", "admins", True)
    assert "administrator" in explain(node, "nobody")[1]
    assert "internal" in explain(node, "guest")[1]
    assert Api(node.daemon, "Bob").send("POST", "users/ann/explain-login", {})[0] == 401


def test_a_shovel_follows_its_makers_groups_if_a_service_account_can_read_them(start_node, directory):
    node = start_node(auth={"ldap": directory.by_search(**SHORT)}, queues=["shop.a", "shop.b", "secret"])
    bob = Api(node.daemon, "bob")
    assert bob.send("PUT", "parameters/shovel/%2F/s", definition(src_queue="secret", dest_queue="shop.b"))[0] == 401
    put_shovel(bob, src_queue="shop.a", dest_queue="shop.b")
    node.api.kill_and_start()
    await_state(node.api, "running")
    assert (status(node.api)["maker"], status(node.api)["maker_backend"]) == ("Bob", "ldap")
    directory.delete("Bob")
    await_state(node.api, "terminated", "no longer in the directory")


def test_without_a_service_account_a_shovel_keeps_what_its_maker_had(start_node, directory):
    node = start_node(auth={"ldap": directory.by_pattern()}, queues=["shop.a", "shop.b"])
    put_shovel(Api(node.daemon, "bob"), src_queue="shop.a", dest_queue="shop.b")
    directory.stop()
    node.api.kill_and_start()
    channel = node.amqp()
    fill(channel, "shop.a", [1])
    assert take(channel, "shop.b", 1) == [1]
    assert len(node.api("POST", "users/bob/stop-links")["links"]) == 1
    await_state(node.api, "terminated", "stop_links_of")


def test_a_stored_will_is_published_after_a_restart_without_the_directory(start_node, directory):
    node = start_node(auth={"ldap": directory.by_pattern()}, queues=["wills"],
                      bindings=[{"source": "amq.topic", "destination": "wills", "routing_key": "#"}])
    node.mqtt("device", "dee", will=("gone", {}), will_payload=b"bye")
    directory.stop()
    node.api.kill_and_start()
    assert node.amqp().get_soon("wills", timeout=60).body == b"bye"


def test_the_library_is_loaded_only_for_ldap(start_node, directory):
    def has_library(node):
        return "libldap" in Path(f"/proc/{node.daemon.process.pid}/maps").read_text()

    assert not has_library(start_node())
    assert has_library(start_node(auth={"ldap": directory.by_pattern()}))


GOOD = {"servers": "ldaps://a", "user_dn": f"uid={{username}},{PEOPLE}", "groups": {f"cn=a,{GROUPS}": {}}}


@pytest.mark.parametrize(("change", "reason"), [
    ({"servers": "a"}, "ldaps://HOST"), ({"servers": "ldap://a", "ca": "ca.pem"}, "start_tls"),
    ({"user_dn": f"uid=ann,{PEOPLE}"}, "does not name the user"), ({"user_dn": "uid=${username}"}, "write {username}"),
    ({"user_dn": "{username}@corp"}, "is not a DN"), ({"search": {"base": DOMAIN}}, "either user_dn or search"),
    ({"account": {"dn": "cn=a", "password": ""}}, "anonymous"), ({"groups": {"admins": {}}}, "complete DN"),
    ({"groups": {}}, "gives nobody"), ({"groups": {"cn=a": {"tags": ["administator"]}}}, "did you mean administrator"),
    ({"groups": {"cn=a": {"topic_permissions": {"exchange": "x"}}}}, "restricts nothing"),
    ({"queries": {"tags": "[]"}}, "cannot be combined"), ({"user_filter": "a=b"}, "LDAP filter"),
    ({"user_filter": "(a=b))(c=d"}, "LDAP filter"), ({"timeout": 5}, "duration")])
def test_mistakes_are_refused(tmp_path, change, reason):
    code, output = check_config(tmp_path, json.dumps({"auth": {"ldap": GOOD | change}}), name="leveret.yaml")
    assert code == 1 and reason in output, output
