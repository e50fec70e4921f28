"""Brokers that are configured by a rabbitmq.conf, and certificates for them."""
import base64
import datetime
import http.client
import os
import re
import ssl
import subprocess
from contextlib import closing, contextmanager

import amqp_wire
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from daemon import binary
from process import running

PLAIN_LISTENER = "listeners.tcp.1 = 127.0.0.1:0\n"


def check_config(folder, text, *options, name="rabbitmq.conf", **variables):
    """The exit code and the output of --check-config."""
    (folder / name).write_text(text)
    result = subprocess.run([binary(), "--config", folder / name, "--check-config", *options],
                            env=os.environ | variables, capture_output=True, text=True, timeout=60, check=False)
    return result.returncode, result.stdout + result.stderr


class ConfBroker:
    def __init__(self, process):
        self.process = process
        process.wait_start()
        self.log = "".join(process.lines)

    def addresses(self, words):
        return [(host, int(port)) for host, port in re.findall(words + r"([\d.]+):(\d+)", self.log)]

    def open(self, tls=None):
        """A connection before its handshake."""
        connection = amqp_wire.Connection(self.addresses("with TLS on " if tls else "listening on ")[0])
        if tls:
            connection.socket = tls.wrap_socket(connection.socket, server_hostname="localhost")
        return connection

    def admits(self, user="guest", password="guest", tls=None, **options):
        connection = None
        try:
            connection = self.open(tls)
            connection.handshake(user, password, **options).close()
        except (amqp_wire.ClosedByBroker, amqp_wire.SocketClosed, ssl.SSLError, ConnectionError):
            return False
        finally:
            if connection:
                connection.drop()
        return True

    def request(self, path="whoami", login="guest:guest", method="GET", body=None, **headers):
        if login:
            headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
        with closing(http.client.HTTPConnection(*self.addresses("API on http://")[0], timeout=60)) as link:
            link.request(method, "/api/" + path, body, headers)
            answer = link.getresponse()
            answer.text = answer.read().decode()
            return answer


@contextmanager
def conf_broker(folder, text, name="rabbitmq.conf"):
    (folder / name).write_text(PLAIN_LISTENER + text if name.endswith(".conf") else text)
    with running(folder, "--config", str(folder / name)) as process:
        yield ConfBroker(process)


class Certificate:
    """Written to NAME.pem and NAME.key. Without an issuer it is a root."""

    def __init__(self, folder, name, issuer=None, subject=None, authority=False, days=1):
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.subject = subject or x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
        self.serial = x509.random_serial_number()
        signer, now = issuer or self, datetime.datetime.now(datetime.timezone.utc)
        day = datetime.timedelta(1)
        self.pem = (x509.CertificateBuilder(signer.subject, self.subject, self.key.public_key(), self.serial,
                                            now - 30 * day, now + days * day)
                    .add_extension(x509.BasicConstraints(authority or not issuer, None), True)
                    .add_extension(x509.SubjectAlternativeName([x509.DNSName("localhost")]), False)
                    .sign(signer.key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))
        self.file, self.key_file = folder / f"{name}.pem", folder / f"{name}.key"
        self.file.write_bytes(self.pem)
        self.key_file.write_bytes(self.key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))

    def revocation_list(self, *revoked, days=1, encoding=serialization.Encoding.PEM):
        now, day = datetime.datetime.now(datetime.timezone.utc), datetime.timedelta(1)
        builder = x509.CertificateRevocationListBuilder(self.subject, now - 30 * day, now + days * day)
        for it in revoked:
            builder = builder.add_revoked_certificate(x509.RevokedCertificateBuilder(it.serial, now - day).build())
        return builder.sign(self.key, hashes.SHA256()).public_bytes(encoding)

    def keys(self, prefix):
        return f"{prefix}.certfile = {self.file}\n{prefix}.keyfile = {self.key_file}\n"


def trusting(root, own=None):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(root.file)
    if own:
        context.load_cert_chain(own.file, own.key_file)
    return context
