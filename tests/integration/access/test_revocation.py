"""Revocation lists, and the expiry of chains and authorities."""
import json
import signal
from contextlib import closing
from http.client import HTTPSConnection

import pytest
from conf_broker import Certificate, check_config, conf_broker, trusting
from cryptography.hazmat.primitives.serialization import Encoding
from management import eventually

LISTENERS = [{"address": "127.0.0.1", "port": 0, "tls": True}]


class Company:
    def __init__(self, folder):
        self.folder, self.list = folder, folder / "revoked.crl"
        self.root = Certificate(folder, "root", days=400)
        self.middle = Certificate(folder, "middle", self.root, authority=True, days=400)
        self.server = Certificate(folder, "server", self.root, days=400)
        self.ann, self.bob = Certificate(folder, "ann", self.root), Certificate(folder, "bob", self.root)
        self.cy = Certificate(folder, "cy", self.middle)
        self.cy.file.write_bytes(self.cy.pem + self.middle.pem)

    def text(self, **more):
        tls = {"certificate": str(self.server.file), "key": str(self.server.key_file), "ca": str(self.root.file),
               "client_certificates": "required", "crl": str(self.list)} | more
        return json.dumps({"listeners": LISTENERS, "tls": {key: it for key, it in tls.items() if it}})

    def start(self, **more):
        return conf_broker(self.folder, self.text(**more), "leveret.yaml")

    def admitted(self, broker):
        return [name for name in ("ann", "bob", "cy") if broker.admits(tls=trusting(self.root, getattr(self, name)))]


@pytest.fixture
def company(tmp_path):
    return Company(tmp_path)


@pytest.mark.parametrize("encoding", [Encoding.PEM, Encoding.DER])
def test_a_list_refuses_its_certificates_and_is_reloaded_without_a_signal(company, encoding):
    company.list.write_bytes(company.root.revocation_list(company.bob, encoding=encoding))
    with company.start() as one:
        assert company.admitted(one) == ["ann", "cy"]
        one.process.wait_line("the certificate of CN=bob is revoked")
        company.list.write_bytes(company.root.revocation_list(company.middle, encoding=encoding))
        one.process.wait_line("are used for new connections")
        assert company.admitted(one) == ["ann", "bob"]
        company.list.write_bytes(b"")
        one.process.wait_line("the previous ones stay in use")
        eventually(lambda: "tls_not_renewed" in one.request("attention").text)
        one.process.process.send_signal(signal.SIGHUP)
        one.process.wait_line("configuration not reloaded")
        assert company.admitted(one) == ["ann", "bob"]
        both = [company.root.revocation_list(company.bob, encoding=encoding),
                company.middle.revocation_list(company.cy, encoding=encoding)]
        company.list.write_bytes(b"".join(both))
        eventually(lambda: "tls_not_renewed" not in one.request("attention").text)
        assert company.admitted(one) == ["ann"]
        company.list.write_bytes(b"".join(both)[:-40])
        eventually(lambda: "incomplete or corrupt" in one.request("attention").text)


def test_the_list_also_applies_to_ports_with_tls_settings_of_their_own(company):
    company.list.write_bytes(company.root.revocation_list(company.bob))
    text = f"listeners.ssl.1 = 127.0.0.1:0\nssl_options.crlfile = {company.list}\n"
    for prefix in ("ssl_options", "management.ssl", "web_mqtt.ssl"):
        text += (f"{company.server.keys(prefix)}{prefix}.verify = verify_peer\n"
                 f"{prefix}.cacertfile = {company.root.file}\n")
    text += "".join(f"{it}.ssl.ip = 127.0.0.1\n{it}.ssl.port = 0\n" for it in ("management", "web_mqtt"))
    assert "opens no port" not in check_config(company.folder, text)[1]
    with conf_broker(company.folder, text) as one:
        def status_for(client):
            port = one.addresses("API on https://")[0][1]
            context = trusting(company.root, client)
            with closing(HTTPSConnection("localhost", port, timeout=60, context=context)) as link:
                link.request("GET", "/api/whoami")
                return link.getresponse().status

        assert status_for(company.ann) == 401
        with pytest.raises(OSError):
            status_for(company.bob)
        one.process.wait_line("the certificate of CN=bob is revoked")


def test_expired_lists_and_lists_of_intermediates_stay_in_use_with_findings(company):
    expired = company.root.revocation_list(company.ann, days=-2)
    company.list.write_bytes(expired + company.middle.revocation_list(company.cy))
    with company.start(client_certificates="optional") as one:
        assert company.admitted(one) == ["bob"]
        assert one.admits(tls=trusting(company.root))
        findings = one.request("attention").text
        assert "crl_expired" in findings and "CN=middle, which is not in tls.ca" in findings


def test_a_list_among_the_authorities_has_a_finding(company):
    company.root.file.write_bytes(company.root.pem + company.root.revocation_list(company.ann))
    with company.start(crl=None) as one:
        assert "Name it in tls.crl" in one.request("attention").text
    with company.start(crl=str(company.root.file)) as one:
        assert company.admitted(one) == ["bob", "cy"]
        assert "crl_" not in one.request("attention").text


def test_rabbitmq_conf_has_a_key_for_the_list(company, tmp_path):
    company.list.write_bytes(company.root.revocation_list(company.ann))
    text = (f"listeners.ssl.1 = 127.0.0.1:0\n{company.server.keys('ssl_options')}ssl_options.verify = verify_peer\n"
            f"ssl_options.cacertfile = {company.root.file}\nssl_options.crl_check = true\n")
    code, output = check_config(tmp_path, text)
    assert code == 1 and "ssl_options.crlfile" in output
    with conf_broker(tmp_path, text + f"ssl_options.crlfile = {company.list}\n") as one:
        assert company.admitted(one) == ["bob", "cy"]


def test_a_list_that_would_refuse_nobody_stops_the_start(company, tmp_path):
    good = company.root.revocation_list(company.ann)
    (tmp_path / "other").mkdir()
    forged = Certificate(tmp_path / "other", "root").revocation_list()
    for content, more, reason in [(b"", {}, "has no list"), (company.root.pem, {}, "has no list"),
                                  (good + good[:100], {}, "incomplete"), (forged, {}, "has not signed it"),
                                  (good, {"crl": "missing"}, "No such file"),
                                  (good, {"client_certificates": "none"}, "would refuse nobody")]:
        company.list.write_bytes(content)
        code, output = check_config(tmp_path, company.text(**more), name="leveret.yaml")
        assert code == 1 and reason in output, output


def expiring(broker):
    answer = json.loads(broker.request("health/checks/certificate-expiration/1/weeks").text)
    subjects = [it["subject"] for it in answer.get("expired", [])]
    assert all(it in broker.request("attention").text for it in subjects)
    return subjects


@pytest.mark.parametrize("days", [2, -2])
def test_the_expiry_check_covers_chains_and_authorities(company, tmp_path, days):
    old = Certificate(tmp_path, "old", company.root, authority=True, days=days)
    leaf = Certificate(tmp_path, "leaf", old, days=400)
    keys = {"certificate": str(leaf.file), "key": str(leaf.key_file), "crl": None}
    (tmp_path / "both.pem").write_bytes(company.root.pem + old.pem)
    with company.start(**keys, ca=str(tmp_path / "both.pem"), client_certificates=None) as one:
        assert expiring(one) == ["CN=old"]
    with company.start(crl=None, ca=str(tmp_path / "both.pem")) as one:
        assert expiring(one) == ["CN=old"]
    leaf.file.write_bytes(leaf.pem + old.pem)
    with company.start(**keys) as one:
        assert expiring(one) == ["CN=old"]


def test_an_authority_that_is_replaced_or_unused_does_not_fail_the_check(company, tmp_path):
    (tmp_path / "other").mkdir()
    earlier, unused = Certificate(tmp_path / "other", "root", days=-2), Certificate(tmp_path, "unused", days=-2)
    (tmp_path / "replaced.pem").write_bytes(earlier.pem + company.root.pem)
    for more in ({"ca": str(tmp_path / "replaced.pem")}, {"ca": str(unused.file), "client_certificates": None}):
        with company.start(crl=None, **more) as one:
            assert expiring(one) == []
