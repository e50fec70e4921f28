"""A rabbitmq.conf never allows more than it would in RabbitMQ: values, the first user, and keys that stop the start."""
import json
import signal

import amqp_wire
import pytest
from conf_broker import PLAIN_LISTENER, ConfBroker, check_config, conf_broker
from daemon import binary
from process import running

VALID = "configuration is valid"


def test_variables_other_keys_and_files_are_put_into_values(tmp_path, monkeypatch):
    monkeypatch.setenv("FIRST", "a#$(SECOND)")
    (tmp_path / "rest.txt").write_text("z\n")
    with conf_broker(tmp_path, "default_pass = '$(FIRST)-$(default_user)-$(<rest.txt)'\ndefault_user = app\n") as one:
        assert one.admits("app", "a#$(SECOND)-app-z")
        assert not one.admits("app", "$(FIRST)-$(default_user)-$(<rest.txt)")
        assert not one.admits()


@pytest.mark.parametrize(("lines", "reason"), [
    ("default_pass = $(NOT_SET_ANYWHERE)", "'NOT_SET_ANYWHERE', which is not set"),
    ("net_ticktime = $(NOT_SET_ANYWHERE)", "'NOT_SET_ANYWHERE', which is not set"),
    ("default_pass = $(EMPTY)", "the password is empty"),
    ("default_pass = $(default_pass)", "refers to itself"),
    ("default_pass = $(<missing)", "No such file"),
    ("default_pass = ${PASSWORD}", "is written $(NAME)"),
    ("default_pass = 'a'b'", "expected KEY = VALUE"),
    ("default_pass = encrypted:abc", "cannot decrypt"),
    ("default_password = x", "could allow more access"),
    ("defualt_pass = x", "Did you mean default_pass?"),
    ("managment.tcp.ip = 127.0.0.1", "Did you mean management.tcp.ip?"),
    ("default_user_tags.administrator = flase", "Use true or false"),
    ("default_users.a.vhost_patern = b", "could allow more access"),
    ("default_policies.operator.a.max_length = many", "default_policies.operator.a.max_length"),
    ("cluster_formation.classic_config.nodes.1 = a@h\ncluster_formation.classic_config.nodes.2 = b@h", "a second node"),
    ("loopback_users = true", "Use none"),
    ("auth_backends.1 = amqp", "other users could log in"),
    ("auth_backends.10 = internal\nauth_backends.2 = amqp", "'auth_backends.2' cannot be honoured"),
    ("auth_backends.1.authn = internal\nauth_backends.1.authz = http", "cannot be honoured"),
    ("auth_backends.1 = cache\nauth_cache.cached_backend = amqp", "cannot be honoured"),
    ("auth_backends.1 = internal_loopback", "cannot be honoured"),
    ("auth_backends.1 = oauth2", "Set auth_oauth2.resource_server_id"),
    ("auth_backends.1 = oauth2\nauth_oauth2.resource_servers.a.id = a", "one resource server"),
    ("auth_backends.1 = http", "Set auth_http.user_path"),
    ("http_dispatch.auth_backends.1 = http", "same back ends"),
    ("auth_mechanisms.1 = ANONYMOUS", "leaves no way to log in"),
    ("ssl_options.crl_check = true", "revocation lists"),
    ("ssl_options.verify = verify_pear", "verify_none, verify_peer"),
    ("ssl_options.fail_if_no_peer_cert = true", "they are not verified"),
    ("ssl_options.versions.1 = tlsv1.1", "no usable TLS version"),
    ("ssl_options.psk_identity = a", "could allow more access"),
    ("ssl_cert_login_from = subject_alternative_name\nssl_cert_login_san_index = 1", "Supported values: 0"),
    ("listeners.ssl.1 = 5671", "Set ssl_options.certfile"),
    ("management.ssl.port = 15671", "Set management.ssl.certfile"),
    ("management.listener.ssl = true", "Set management.listener.ssl_opts.certfile"),
    ("management.restrictions.operator_policy_changes.disabled = true", "cannot be honoured"),
    ("prometheus.authentication.enabled = true", "without a login"),
    ("credential_validator.min_length = 30", "does not check new passwords"),
    ("trust_store.directory = /x", "allowed client certificates"),
    ("definitions.import_backend = https", "local_filesystem"),
    ("listeners.tcp = none", "no listener is left"),
    ("definitions.import_backend = local_filesystem", "Set definitions.local.path"),
    ("RABBITMQ_DEFAULT_PASS = x", "could allow more access"),
    ("auth_backends.1 = oauth2\nauth_oauth2.resource_server_id = mq\nauth_oauth2.jwks_url = https://localhost/k\n"
     "auth_oauth2.algorithms.1 = RS265", "unknown name 'RS265'"),
])
def test_what_cannot_be_honoured_stops_the_start(tmp_path, lines, reason):
    code, output = check_config(tmp_path, PLAIN_LISTENER + lines, EMPTY="")
    assert (code, reason in output, "rabbitmq.conf:" in output) == (1, True, True), output


def test_what_allows_nothing_more_only_gets_a_warning(tmp_path):
    warned = ["auth_backends.2 = amqp", "auth_mechanisms.2 = GSSAPI", "auth_oauth2.resource_server_id = mq",
              "management.tcp.idle_timeout = 1", "vhost_max = 5", "mqtt.max_connections = 9",
              "log.file.rotation.size = 1", "default_user =\u00a0app"]
    silent = ["auth_backends.1 = internal", "auth_mechanisms.1 = PLAIN", "prometheus.authentication.enabled = false"]
    code, output = check_config(tmp_path, "\n".join(warned + silent))
    assert code == 0, output
    assert [line for line in warned + silent if f"'{line.split()[0]}'" in output] == warned


@pytest.mark.parametrize(("users", "lines", "variables", "admitted"), [
    (None, "default_user = admin\ndefault_pass = chosen", {}, ["admin:chosen"]),
    ([], "default_user = admin\ndefault_pass = chosen", {}, ["admin:chosen"]),
    (None, "default_user = admin", {}, []),
    (None, "", {}, []),
    (None, "", {"RABBITMQ_DEFAULT_USER": "admin", "RABBITMQ_DEFAULT_PASS": "chosen"}, ["admin:chosen"]),
    ([{"name": "app", "password": "own", "tags": "management"}], "default_user = admin\ndefault_pass = chosen", {},
     ["app:own"]),
])
def test_loaded_definitions_never_leave_guest(tmp_path, monkeypatch, users, lines, variables, admitted):
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    definitions = {"vhosts": [{"name": "/"}], "queues": [{"name": "q", "vhost": "/", "durable": True}]}
    (tmp_path / "definitions.json").write_text(json.dumps(definitions | ({} if users is None else {"users": users})))
    with conf_broker(tmp_path, "load_definitions = definitions.json\n" + lines) as one:
        logins = ["guest:guest", "admin:guest", "admin:chosen", "app:own"]
        assert [login for login in logins if one.request(login=login).status == 200] == admitted
        assert one.admits("admin", "chosen") == ("admin:chosen" in admitted)


def test_the_password_of_the_environment_applies_beside_default_keys(tmp_path, monkeypatch):
    monkeypatch.setenv("RABBITMQ_DEFAULT_PASS", "chosen")
    with conf_broker(tmp_path, "default_vhost = shop\ndefault_user_tags.administrator = false") as one:
        assert one.admits("guest", "chosen", vhost="shop")
        assert not one.admits(vhost="shop")
        assert one.request("users", "guest:chosen").status == 401


@pytest.mark.parametrize(("name", "text", "code", "words"), [
    ("advanced.config", "[{rabbit, [{auth_backends, [rabbit_auth_backend_ldap]}]}].", 1, "auth_backends of rabbit"),
    ("rabbitmq.config", '[{rabbit, [{x, "]}%"}, {default_pass, <<"a">>}]}].', 1, "default_pass of rabbit"),
    ("advanced.config", "% {ssl_options, []}\n[{rabbit, [{loopback_users, []}]}, {rabbitmq_mqtt, [{ssl_x, 1}]}].", 0,
     "advanced.config has no effect"),
    ("rabbitmq-env.conf", "#NODE_PORT=1\nexport NODE_IP_ADDRESS=127.0.0.1", 1, "sets NODE_IP_ADDRESS"),
    ("enabled_plugins", "[rabbitmq_management,rabbitmq_trust_store].", 1, "enables rabbitmq_trust_store"),
    ("enabled_plugins", "[rabbitmq_management, % rabbitmq_trust_store\n rabbitmq_top].", 0, "has no rabbitmq_top"),
    ("enabled_plugins", "[rabbitmq_management].", 0, "the metrics port is open"),
])
def test_files_beside_it_are_not_ignored_silently(tmp_path, name, text, code, words):
    (tmp_path / name).write_text(text)
    result, output = check_config(tmp_path, "# only a comment\n")
    assert (result, words in output) == (code, True), output
    assert check_config(tmp_path, "{}", name="leveret.yaml") == (0, VALID + "\n")


@pytest.mark.parametrize(("variable", "value"), [
    ("RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", '+S 2 -rabbit default_pass <<"chosen">>'),
    ("RABBITMQ_SSL_CERTFILE", "/server.pem"), ("RABBITMQ_MANAGEMENT_SSL_KEYFILE", "/server.key"),
    ("RABBITMQ_PASSWORD", "chosen"), ("RABBITMQ_PASSWORD_FILE", "/secret"), ("RABBITMQ_DEFINITIONS_FILE", "/d.json")])
@pytest.mark.parametrize("options", [[], ["--container"]])
def test_a_restricting_variable_without_effect_stops_the_start(tmp_path, variable, value, options):
    code, output = check_config(tmp_path, PLAIN_LISTENER, *options, **{variable: value})
    assert (code, variable in output) == (1, True), output


def test_further_files_and_plugins_may_be_named_by_variables(tmp_path):
    (tmp_path / "more").mkdir()
    (tmp_path / "more/a.conf").write_text("auth_backends.1 = amqp")
    for files in ("more", "more/*.conf"):
        assert "a.conf:1" in check_config(tmp_path, "", RABBITMQ_CONFIG_FILES=str(tmp_path / files))[1]
    (tmp_path / "plugins").write_text("[rabbitmq_top].")
    output = check_config(tmp_path, "", name="leveret.yaml", RABBITMQ_ENABLED_PLUGINS_FILE=str(tmp_path / "plugins"))[1]
    assert "has no rabbitmq_top" in output


@pytest.mark.parametrize("variable", ["LEVERET_CONFIG_FILE", "RABBITMQ_CONFIG_FILE"])
def test_a_container_whose_file_is_missing_keeps_guest_local(tmp_path, monkeypatch, variable):
    monkeypatch.setenv(variable, str(tmp_path / "missing"))
    monkeypatch.setenv("RABBITMQ_NODE_IP_ADDRESS", "127.0.0.2")
    monkeypatch.setenv("RABBITMQ_NODE_PORT", "0")
    with running(tmp_path, "--container") as process:
        one = ConfBroker(process)
        assert [host for host, _ in one.addresses("listening on ")] == ["127.0.0.2"]
        assert one.request().status == 200
        # A browser that uses another host name does not count as local.
        assert one.request(Host="mq.example", **{"User-Agent": "Mozilla/5.0"}).status == 401


def test_http_ports_open_where_the_file_says(tmp_path):
    with conf_broker(tmp_path, "management.tcp.ip = 127.0.0.2\nmanagement.tcp.port = 0\n"
                               "prometheus.tcp.listener = none\n"
                               "management.cors.allow_origins.1 = https://a.example") as one:
        assert [host for host, _ in one.addresses("API on http://")] == ["127.0.0.2"]
        assert "metrics on" not in one.log
        assert one.request(Origin="https://a.example").headers["access-control-allow-origin"] == "https://a.example"


def test_behind_a_proxy_the_client_is_not_local(tmp_path):
    with conf_broker(tmp_path, "proxy_protocol = true") as one:
        connection = one.open()
        connection.send(b"PROXY TCP4 192.0.2.1 192.0.2.2 7 8\r\n")
        with pytest.raises(amqp_wire.ClosedByBroker):
            connection.handshake()
        connection.drop()
        one.process.wait_line("can only connect via localhost")


def test_consumer_timeout_is_the_default_of_queues_that_set_none(tmp_path):
    with conf_broker(tmp_path, "consumer_timeout = 100") as one:
        connection = one.open().handshake()
        channels = [connection.channel() for _ in range(3)]
        for channel, queue, arguments in zip(channels, "abc", [{"x-consumer-timeout": 0}, {}, {}], strict=True):
            channel.queue(queue, arguments=arguments)
            channel.publish("", queue, b"x")
        channels[0].consume("a")
        channels[0].delivery()
        channels[1].consume("b")
        channels[1].delivery()
        channels[1].closed_with(406)
        channels[2].get("c", no_ack=False)
        channels[2].closed_with(406)
        channels[0].sync()
        connection.close()


def test_a_reload_ends_a_session_only_if_the_password_changed(tmp_path):
    with conf_broker(tmp_path, "default_user = ann\ndefault_pass = first") as one:
        cookie = one.request("login", None, "POST", "username=ann&password=first").headers["set-cookie"].split(";")[0]
        for password, status in (("first", 200), ("second", 401)):
            (tmp_path / "rabbitmq.conf").write_text(f"{PLAIN_LISTENER}default_user = ann\ndefault_pass = {password}")
            one.process.process.send_signal(signal.SIGHUP)
            one.process.wait_line("configuration reloaded")
            assert one.request(login=None, Cookie=cookie).status == status


def test_relative_definitions_are_beside_the_file_or_else_in_the_working_directory(tmp_path, monkeypatch):
    folder = tmp_path / "etc"
    folder.mkdir()
    monkeypatch.setenv("LEVERET_BINARY", str(binary().resolve()))
    monkeypatch.chdir(tmp_path)
    conf = "load_definitions = all.json\n"
    code, output = check_config(folder, conf)
    assert code == 1 and f"{folder}/all.json" in output
    for place in (tmp_path, folder):
        (place / "all.json").write_text(f'{{"queues": [{{"name": "in-{place.name}", "vhost": "/"}}]}}')
        with conf_broker(folder, conf + "default_user = app\ndefault_pass = secret\n") as one:
            assert one.request(f"queues/%2F/in-{place.name}", "app:secret").status == 200
