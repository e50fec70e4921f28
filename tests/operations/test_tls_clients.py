"""Stock clients over TLS. Each checks the broker's certificate, and sends a message that the test then finds."""
import os
import ssl
import subprocess
from pathlib import Path

import amqp_wire
import pika
import pytest
from daemon import Daemon
from management import address_of

pytestmark = pytest.mark.ours
ROOT = Path(__file__).parents[2]
RUBY = """
session = Bunny.new(host: "localhost", port: ENV["PORT"].to_i, tls: true, verify_peer: true, auth_mechanism: "EXTERNAL",
                    tls_cert: "client.pem", tls_key: "client.key", tls_ca_certificates: ["ca.pem"]).start
session.create_channel.default_exchange.publish("x" * 100_000, routing_key: "q")
session.close"""
JAVASCRIPT = """
const amqp = require("amqplib");
const [ca, cert, key] = ["ca.pem", "client.pem", "client.key"].map((file) => fs.readFileSync(file));
amqp.connect(`amqps://127.0.0.1:${process.env.PORT}`, {ca, cert, key, credentials: amqp.credentials.external()})
  .then((connection) => connection.createConfirmChannel())
  .then((channel) => channel.sendToQueue("q", Buffer.alloc(100000, "x"), {}, () => process.exit()));"""
PHP = r"""
require "PhpAmqpLib/autoload.php";
$tls = ["cafile" => "ca.pem", "local_cert" => "client.pem", "local_pk" => "client.key", "verify_peer" => true];
$connection = new PhpAmqpLib\Connection\AMQPSSLConnection("localhost", getenv("PORT"), "guest", "guest", "/", $tls);
$connection->channel()->basic_publish(new PhpAmqpLib\Message\AMQPMessage(str_repeat("x", 100000)), "", "q");
$connection->close();"""
BODY = b"x" * 100_000


@pytest.fixture
def daemon(tmp_path, monkeypatch):
    subprocess.run([ROOT / "server/tools/test-certificates.sh", tmp_path], check=True)
    started = Daemon(tmp_path, """
listeners: [0, {address: 127.0.0.1, port: 0, tls: true}]
tls: {certificate: server.pem, key: server.key, ca: ca.pem, client_certificates: required, login_from: common_name}
queues: [q]""").start()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PORT", str(address_of(started, "with TLS on ")[1]))
    monkeypatch.setenv("NODE_PATH", str(ROOT / "tests/interop/node/node_modules"))
    yield started
    started.stop()


@pytest.mark.parametrize("command", [
    ["ruby", "-rbunny", "-e", RUBY], ["node", "-e", JAVASCRIPT], ["php", "-r", PHP],
    ["sh", "-c", "amqp-publish -u amqps://localhost:$PORT --cacert=ca.pem --cert=client.pem --key=client.key -r q"],
], ids=["bunny", "amqplib", "php-amqplib", "librabbitmq"])
def test_a_library_publishes(daemon, command):
    subprocess.run(command, input=BODY, check=True, timeout=120)
    connection = amqp_wire.connect(daemon.address)
    assert connection.channel().get_soon("q").body == BODY
    connection.close()


def test_pika_gets_its_message_back(daemon):
    context = ssl.create_default_context(cafile="ca.pem")
    context.load_cert_chain("client.pem", "client.key")
    with pika.BlockingConnection(pika.ConnectionParameters(
            "127.0.0.1", os.environ["PORT"], ssl_options=pika.SSLOptions(context, "localhost"),
            credentials=pika.credentials.ExternalCredentials())) as connection:
        channel = connection.channel()
        channel.basic_publish("", "q", BODY)
        assert next(channel.consume("q"))[2] == BODY


def test_openssl_gets_only_the_versions_and_ciphers_that_are_allowed(daemon):
    def accepted():
        command = ("openssl s_client -connect 127.0.0.1:$PORT -CAfile ca.pem -verify_return_error -cert client.pem "
                   "-key client.key")
        return [subprocess.run(f"{command} {offer}", shell=True, input=b"", check=False).returncode == 0 for offer in (
            "-tls1_3", "-tls1_2", "-tls1_2 -cipher ECDHE-ECDSA-AES128-SHA", "-tls1_1 -cipher DEFAULT@SECLEVEL=0")]

    assert accepted() == [True, True, False, False]
    daemon.reload(daemon.config.read_text().replace("ca: ", "min_version: 1.3, ca: "), "configuration reloaded")
    assert accepted() == [True, False, False, False]
