"""RabbitMQ's keys and queries for LDAP, and the upgrade from a release that ignored them."""
import json
import sqlite3
from contextlib import closing

import pytest
from conf_broker import check_config
from daemon import Daemon
from ldap_directory import (  # noqa: F401
    DOMAIN,
    EVERYTHING,
    GROUPS,
    PEOPLE,
    READER,
    admits,
    directory,
    group,
    group_dn,
    may_declare,
    person_dn,
    start_directory,
)
from management import Api, eventually

# ruff: noqa: F811

BOTH = "auth_backends.1 = internal\nauth_backends.2 = ldap\n"
PATTERN = f"auth_ldap.user_dn_pattern = uid=${{username}},{PEOPLE}\n"
SEARCH = f"""auth_ldap.dn_lookup_attribute = uid
auth_ldap.dn_lookup_base = {DOMAIN}
auth_ldap.dn_lookup_bind.user_dn = {READER["dn"]}
auth_ldap.dn_lookup_bind.password = {READER["password"]}
"""
QUICK_CACHE = ("auth_backends.1 = internal\nauth_backends.2 = cache\nauth_cache.cached_backend = ldap\n"
               "auth_cache.cache_ttl = 200\n")
RELOADED, REFUSED = "configuration reloaded", "configuration not reloaded"


def member(name, form="in_group"):
    return f'{{{form}, "{group_dn(name)}"}}'


def advanced(**queries):
    pairs = ",\n".join(f"{{{key}, {text}}}" for key, text in queries.items())
    return f"% Who may do what\n[{{rabbitmq_auth_backend_ldap, [\n{pairs}]}}].\n"


def servers(directory):
    return f"auth_ldap.servers.1 = localhost\nauth_ldap.port = {directory.port}\n"


@pytest.fixture
def start(tmp_path):
    """Starts a broker with a rabbitmq.conf, and with an advanced.config if there is a text for it."""
    daemon = Daemon(tmp_path)
    daemon.config = tmp_path / "rabbitmq.conf"
    daemon.options = ["--bind", "127.0.0.1"]

    def start_daemon(text, terms=None):
        if daemon.process:
            daemon.stop()
        daemon.write_config("password_hashing_module = rabbit_password_hashing_sha256\n" + text)
        if terms is not None:
            (tmp_path / "advanced.config").write_text(terms)
        return daemon.start()

    yield start_daemon
    if daemon.process:
        daemon.stop()


def findings(daemon):
    return json.dumps(Api(daemon)("GET", "attention"))


@pytest.mark.parametrize("users", [PATTERN, SEARCH, SEARCH + "auth_ldap.other_bind = anon\n", PATTERN + SEARCH],
                         ids=["pattern", "search", "anonymous", "both"])
def test_the_usual_queries_of_advanced_config(start, start_directory, connect, users):
    directory = start_directory(group("vhost-shop", person_dn("Bob"), person_dn("ann")))
    daemon = start(BOTH + servers(directory) + users + f"auth_ldap.group_lookup_base = {GROUPS}\n", advanced(
        tag_queries=f"[{{administrator, {member('admins')}}}, {{monitoring, {member('shop', 'in_group_nested')}}},"
                    "{management, {constant, true}}]",
        vhost_access_query=member("vhost-${vhost}"),
        resource_access_query=f"""{{for, [{{permission, configure, {member("admins")}}},
                                          {{permission, write, {{constant, true}}}}]}}"""))
    assert ("no effect" in daemon.output()) == (users == PATTERN + SEARCH)
    Api(daemon)("PUT", "vhosts/shop")
    assert {it: Api(daemon, it)("GET", "whoami")["tags"] for it in ("ann", "cy", "nobody")} == {
        "ann": ["administrator", "monitoring", "management"], "cy": ["monitoring", "management"],
        "nobody": ["management"]}
    assert [admits(daemon, *it) for it in [("Bob", "guest", "shop"), ("Bob",), ("cy", "guest", "shop")]] == [
        True, False, False]
    ann, bob = (connect(daemon.address, user=it, vhost="shop").channel() for it in ("ann", "Bob"))
    directory.stop()
    assert [may_declare(ann, "jobs"), may_declare(bob, "mine")] == [True, False]
    bob.publish("", "jobs", b"x")
    ann.await_ready("jobs", 1)
    # No case of the query names reading.
    ann.refused("basic.get", 403, queue="jobs")


@pytest.mark.parametrize(("query", "allowed"), [
    ('{match, {string, "${name}"}, {string, "^${username}-"}}', ["ann-1"]),
    ('{match, "${name}", "^[a-z]{4}$"}', ["shop"]),
    ('{equals, {string, "${name}"}, {attribute, "${user_dn}", "description"}}', ["team-b"]),
    ('{match, {attribute, "${user_dn}", "description"}, {string, "^${name}$"}}', ["team-b"]),
    (member("${name}"), ["shop"]),
    (f'{{exists, "cn=${{name}},{GROUPS}"}}', ["shop", "summer"]),
    (f"{{'not', {member('${name}')}}}", ["summer"]),
    (f"{{'or', [{member('missing')}, {member('${name}')}]}}", ["shop"]),
    ("{'not', {in_group, \"not a DN\"}}", []),
    ("{'not', {for, [{resource, exchange, {constant, true}}]}}", []),
    (f"{{'or', [{{in_group, \"not a DN\"}}, {{'and', [{member('admins')}, {member('${name}')}]}}]}}", ["shop"]),
    ('{for, [{name, <<"summer">>, {constant, true}}]}', ["summer"])])
def test_resource_queries(start, directory, connect, query, allowed):
    daemon = start(BOTH + servers(directory) + PATTERN, advanced(resource_access_query=query))
    channel = connect(daemon.address, user="ann").channel()
    names = ["ann-1", "shop", "team-b", "summer", ".*", f"shop,{GROUPS}"]
    assert [it for it in names if may_declare(channel, it)] == allowed


def test_queries_in_rabbitmq_conf_and_their_explanation(start, directory, connect):
    daemon = start(QUICK_CACHE + servers(directory) + SEARCH + f"""auth_ldap.other_bind = anon
auth_ldap.queries.vhost_access = {member("shop")}.
auth_ldap.queries.topic_access = '''
    {{for, [{{permission, write, {{match, "${{routing_key}}", "^${{username}}[.]"}}}},
            {{permission, read, {{constant, false}}}}]}}
'''
""")
    explained = Api(daemon)("POST", "users/bob/explain-login", {})
    assert (explained["dn"], explained["groups"]) == (person_dn("Bob"), [group_dn("shop")])
    assert explained["permissions"] == [{"vhost": "/", "source": "queries", "configure": "all", "write": "all",
                                         "read": "all", "topics": "write: by name, read: none"}]
    channel = connect(daemon.address, user="Bob").channel()
    channel.consume(channel.queue("mine"), "mine")
    publisher = channel.connection.channel()
    publisher.publish("amq.topic", "Bob.news")
    publisher.sync()
    publisher.publish("amq.topic", "ann.news")
    publisher.closed_with(403, method="basic.publish")
    directory.set_member("Bob", "shop", False)
    channel.wait("basic.cancel")


def test_all_settings_may_stand_in_advanced_config_which_wins(start, directory):
    daemon = start("auth_backends.1 = rabbit_auth_backend_ldap\nauth_ldap.servers.1 = other\nauth_ldap.port = 1\n",
                   advanced(servers='["localhost"]', port=directory.tls_port, use_ssl="true",
                            ssl_options=f'[{{cacertfile, "{directory.authority.file}"}}, {{verify, verify_peer}}]',
                            dn_lookup_attribute='"uid"', dn_lookup_base=f'"{PEOPLE}"', log="false",
                            dn_lookup_bind=f'{{"{READER["dn"]}", <<"{READER["password"]}">>}}',
                            vhost_access_query=f'{{in_group, "{group_dn("unix")}", "memberUid"}}'))
    assert [admits(daemon, it) for it in ("dee", "ann", "guest")] == [True, False, False]


def test_the_directory_checks_the_password_and_the_broker_has_the_permissions(start, directory, connect):
    daemon = start("auth_backends.1.authn = ldap\nauth_backends.1.authz = internal\nauth_backends.2 = internal\n"
                   + servers(directory) + PATTERN)
    api = Api(daemon)
    api("PUT", "users/Bob", {"password_hash": "", "tags": "monitoring"})
    api("PUT", "permissions/%2F/Bob", EVERYTHING | {"configure": "^mine"})
    assert [admits(daemon, "bob"), admits(daemon, "Bob", "wrong"), admits(daemon, "ann")] == [True, False, False]
    assert Api(daemon, "bob")("GET", "whoami")["tags"] == ["monitoring"]
    channel = connect(daemon.address, user="Bob").channel()
    assert [may_declare(channel, it) for it in ("mine", "other")] == [True, False]
    api("PUT", "permissions/%2F/Bob", EVERYTHING)
    assert may_declare(channel, "other")
    without_authz = daemon.config.read_text().replace("auth_backends.1.authz = internal\n", "")
    assert "vhost_access is not set" in daemon.reload(without_authz, REFUSED)
    api("DELETE", "users/Bob")
    channel.connection.closed_with(320, "CONNECTION_FORCED - user 'Bob' is deleted")


def test_a_name_in_both_back_ends_follows_their_order(start, directory):
    daemon = start("auth_backends.1 = ldap\nauth_backends.2 = internal\n" + servers(directory) + PATTERN,
                   advanced(tag_queries="[{monitoring, {constant, true}}]"))
    Api(daemon)("PUT", "users/ann", {"password": "guest", "tags": "management"})
    eventually(lambda: Api(daemon, "ann")("GET", "whoami")["tags"] == ["monitoring"])


@pytest.mark.parametrize("backends", ["auth_backends.1 = ldap\n", BOTH], ids=["alone", "last"])
@pytest.mark.parametrize(("line", "terms", "reason"), [
    ("", advanced(vhost_access_query="{is_admin}"), "unsupported query {is_admin}"),
    ("", advanced(vhost_access_query="{'not', true}"), "unsupported query true"),
    ("", advanced(vhost_access_query='{in_group, "cn=${team}"}'), "unknown variable 'team'"),
    ("", advanced(vhost_access_query='{for, [{vhost, "a", {constant, true}}]}'), '<<"TEXT">>'),
    ("", advanced(vhost_access_query=member("a", "in_group_nested")), "group_lookup_base"),
    ("", advanced(vhost_acess_query="{constant, false}"), "is not supported"),
    ("", advanced(vhost_access_query="{constant, false"), "may hold the LDAP queries"),
    ("auth_ldap.queries.vhost = {constant, false}", "", "is not supported"),
    ("auth_ldap.ssl_options.crl_check = true", "", "is not supported"),
    ("auth_ldap.other_bind.user_dn = cn=a", "", "is incomplete"),
    ("http_dispatch.auth_backends.1 = internal", "", "same back ends")])
def test_what_is_not_understood_is_refused(tmp_path, backends, line, terms, reason):
    (tmp_path / "advanced.config").write_text(terms)
    code, output = check_config(tmp_path, f"{backends}auth_ldap.servers.1 = a\n{PATTERN}{line}\n",
                                "--data-dir", tmp_path / "data")
    assert code == 1 and reason in output, output


def test_a_query_among_erlangs_arguments_is_refused(tmp_path):
    code, output = check_config(
        tmp_path, f"auth_backends.1 = ldap\nauth_ldap.servers.1 = a\n{PATTERN}",
        RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="-rabbitmq_auth_backend_ldap vhost_access_query {constant,false}")
    assert code == 1 and "vhost_access_query" in output


def test_a_lost_advanced_config_does_not_open_the_broker(start, directory, tmp_path):
    text = BOTH + servers(directory) + PATTERN
    daemon = start(text, advanced(vhost_access_query=member("admins")))
    (tmp_path / "advanced.config").unlink()
    assert "vhost_access is not set" in daemon.reload(text, REFUSED)
    assert [admits(daemon, it) for it in ("ann", "nobody")] == [True, False]
    for _ in range(2):
        start(text)
        assert [admits(daemon, it) for it in ("guest", "nobody")] == [True, False]
        assert "vhost_access is not set" in findings(daemon)
    daemon.reload(text + "auth_ldap.queries.vhost_access = {constant, true}\n", RELOADED)
    assert admits(daemon, "nobody")


def forget_that_ldap_is_known(daemon):
    """Early releases have not stored their configuration, and so neither what it says about LDAP."""
    daemon.stop()
    for name in ("definitions.db", "definitions.mirror.db"):
        with closing(sqlite3.connect(daemon.data / name)) as database, database:
            assert database.execute("DELETE FROM parameters WHERE CAST(name AS TEXT) = 'last-applied'").rowcount == 1


def test_a_back_end_that_an_earlier_release_ignored_stays_off_until_it_is_enabled(start, directory):
    text = BOTH + servers(directory) + PATTERN
    daemon = start("")
    forget_that_ldap_is_known(daemon)
    for step in (lambda: start(text), lambda: daemon.reload(text, RELOADED), lambda: start(text),
                 lambda: (start(""), start(text)),
                 lambda: start(text + "auth_ldap.no_such_key = 1\n"),
                 lambda: start(text + "auth_ldap.use_ssl = true\nauth_ldap.ssl_options.cacertfile = /missing\n")):
        step()
        assert [admits(daemon, it) for it in ("guest", "ann")] == [True, False]
        assert "auth_ldap.enabled = true" in findings(daemon)
    assert directory.requests() == 0
    daemon.reload(text + "auth_ldap.enabled = true\n", RELOADED)
    assert admits(daemon, "ann")
    assert "ldap_off" not in findings(daemon)
    assert admits(start(text), "ann")
    assert not admits(start(text + "auth_ldap.enabled = false\n"), "ann")
