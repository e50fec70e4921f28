"""Certificate chains, subjects as user names, TLS options of a rabbitmq.conf, and renewal."""
import json
import socket
import ssl

import pytest
from conf_broker import Certificate, conf_broker, trusting
from cryptography import x509
from cryptography.x509 import NameOID

TLS_LISTENER = "listeners.ssl.1 = 127.0.0.1:0\n"
TLS_PORTS = ("with TLS on ", "API on https://", "metrics on https://")


def served_serials(broker, context):
    serials = []
    for words in TLS_PORTS:
        with context.wrap_socket(socket.create_connection(broker.addresses(words)[0], 60),
                                 server_hostname="localhost") as link:
            serials.append(x509.load_der_x509_certificate(link.getpeercert(True)).serial_number)
    return serials


def test_the_chain_comes_from_cacertfile_and_http_ports_have_tls_only(tmp_path):
    root = Certificate(tmp_path, "root")
    middle = Certificate(tmp_path, "middle", root, authority=True)
    leaf, other = Certificate(tmp_path, "leaf", middle), Certificate(tmp_path, "other", middle)
    text = (f"{TLS_LISTENER}{leaf.keys('ssl_options')}ssl_options.cacertfile = {middle.file}\nprometheus.ssl.port = 0\n"
            f"management.ssl.port = 0\n{other.keys('management.ssl')}management.ssl.cacertfile = {middle.file}\n")
    with conf_broker(tmp_path, text) as one:
        assert served_serials(one, trusting(root)) == [leaf.serial, other.serial, leaf.serial]
        assert "http://" not in one.log


@pytest.mark.parametrize(("line", "version", "cipher"), [
    ("versions.1 = tlsv1.2", "TLSv1.2", None),
    ("ciphers.1 = ECDHE-ECDSA-CHACHA20-POLY1305", "TLSv1.2", "ECDHE-ECDSA-CHACHA20-POLY1305"),
    ("ciphers.1 = TLS_AES_128_GCM_SHA256", "TLSv1.3", "TLS_AES_128_GCM_SHA256")])
def test_versions_and_ciphers_are_limited(tmp_path, line, version, cipher):
    root = Certificate(tmp_path, "root")
    leaf = Certificate(tmp_path, "leaf", root)
    with conf_broker(tmp_path, f"{TLS_LISTENER}{leaf.keys('ssl_options')}ssl_options.{line}") as one:
        connection = one.open(trusting(root))
        assert connection.socket.version() == version
        assert cipher in (None, connection.socket.cipher()[0])
        connection.drop()
        other = trusting(root)
        other.minimum_version = other.maximum_version = (
            ssl.TLSVersion.TLSv1_3 if version == "TLSv1.2" else ssl.TLSVersion.TLSv1_2)
        assert not one.admits(tls=other)


@pytest.mark.parametrize("depth", [0, 1])
def test_depth_limits_the_intermediates_of_a_client(tmp_path, depth):
    root = Certificate(tmp_path, "root")
    middle = Certificate(tmp_path, "middle", root, authority=True)
    direct, indirect = Certificate(tmp_path, "direct", root), Certificate(tmp_path, "indirect", middle)
    indirect.file.write_bytes(indirect.pem + middle.pem)
    text = (f"{TLS_LISTENER}{direct.keys('ssl_options')}ssl_options.cacertfile = {root.file}\n"
            f"ssl_options.verify = verify_peer\nssl_options.depth = {depth}")
    with conf_broker(tmp_path, text) as one:
        assert one.admits(tls=trusting(root, direct))
        assert one.admits(tls=trusting(root, indirect)) == (depth == 1)


# The first name is what RabbitMQ 3.10 and 4.2 make of the subject below.
AS_RABBITMQ = (r"EMAILADDRESS=a@b.c,CN=\#a=b\;\<x\>\ ,SERIALNUMBER=12,GIVENNAME=Ann,TITLE=Dr,2.5.4.9=Main 1,"
               r"OU=a+UID=u1,O=M\C3\BCller\, S\C3\B6hne\7E,C=DE")
AS_OPENSSL = (r"emailAddress=a@b.c,CN=\#a=b\;\<x\>\ ,serialNumber=12,GN=Ann,title=Dr,street=Main 1,"
              r"UID=u1+OU=a,O=Müller\, Söhne~,C=DE")
SUBJECT = x509.Name([x509.RelativeDistinguishedName([x509.NameAttribute(*pair) for pair in part.items()]) for part in (
    {NameOID.COUNTRY_NAME: "DE"}, {NameOID.ORGANIZATION_NAME: "Müller, Söhne~"},
    {NameOID.ORGANIZATIONAL_UNIT_NAME: "a", NameOID.USER_ID: "u1"}, {NameOID.STREET_ADDRESS: "Main 1"},
    {NameOID.TITLE: "Dr"}, {NameOID.GIVEN_NAME: "Ann"}, {NameOID.SERIAL_NUMBER: "12"},
    {NameOID.COMMON_NAME: "#a=b;<x> "}, {NameOID.EMAIL_ADDRESS: "a@b.c"})])


@pytest.mark.parametrize(("user", "login_from", "admitted"), [
    (AS_RABBITMQ, "subject", True), (AS_OPENSSL, "subject", True), (AS_RABBITMQ, "common_name", False)],
    ids=["rabbitmq", "openssl", "common_name"])
def test_a_subject_names_its_user_in_either_spelling(tmp_path, user, login_from, admitted):
    root = Certificate(tmp_path, "root")
    client = Certificate(tmp_path, "client", root, SUBJECT)
    settings = {
        "listeners": [{"address": "127.0.0.1", "port": 0, "tls": True}],
        "tls": {"certificate": "root.pem", "key": "root.key", "ca": "root.pem", "client_certificates": "required",
                "login_from": login_from},
        "users": [{"name": user, "password_hash": ""}],
        "permissions": [{"user": user, "configure": "", "write": "", "read": ""}]}
    with conf_broker(tmp_path, json.dumps(settings), "leveret.yaml") as one:
        assert one.admits(tls=trusting(root, client), mechanism="EXTERNAL", response=b"") == admitted


@pytest.mark.slow
def test_renewed_files_are_used_without_a_signal_and_half_a_pair_is_not(tmp_path):
    root = Certificate(tmp_path, "root")
    old, new = Certificate(tmp_path, "served", root), Certificate(tmp_path, "new", root)
    text = f"{TLS_LISTENER}{old.keys('ssl_options')}prometheus.ssl.port = 0\nmanagement.ssl.port = 0\n"
    with conf_broker(tmp_path, text + old.keys("management.ssl")) as one:
        before = one.open(trusting(root)).handshake(heartbeat=0)
        old.file.write_bytes(new.pem)
        one.process.wait_line("the previous ones stay in use")
        assert served_serials(one, trusting(root)) == [old.serial] * 3
        # Kubernetes replaces a mounted secret by changing a symbolic link.
        (tmp_path / "link").symlink_to(new.key_file)
        (tmp_path / "link").replace(old.key_file)
        for _ in ("ssl_options", "management.ssl"):
            one.process.wait_line("are used for new connections")
        assert served_serials(one, trusting(root)) == [new.serial] * 3
        before.channel().sync()
        before.close()
