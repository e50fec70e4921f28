"""OpenLDAP's server on free ports, with a small company in it. `tests/run.sh slapd` unpacks the program."""
import contextlib
import os
import re
import signal
import socket
import subprocess
import time
from pathlib import Path

import amqp_wire
import pytest
from conf_broker import Certificate

PACKAGE = Path(__file__).resolve().parents[2] / "build/programs/slapd"
DOMAIN = "dc=example,dc=org"
PEOPLE, GROUPS, ROOT = f"ou=people,{DOMAIN}", f"ou=groups,{DOMAIN}", f"cn=root,{DOMAIN}"
READER = {"dn": f"cn=reader,{DOMAIN}", "password": "reads"}
PASSWORD = "guest"  # of every person, so that all_protocols.Node can log in
ODD_NAME = "o'Neil, (j*)+\\x"
EVERYTHING = {"configure": ".*", "write": ".*", "read": ".*"}


def person_dn(name):
    return "uid={},{}".format(re.sub(r'([,+\\"<>;])', r"\\\1", name), PEOPLE)


def group_dn(name):
    return f"cn={name},{GROUPS}"


def entry(dn, **attributes):
    lines = [f"{key}: {one}" for key, it in attributes.items() for one in (it if isinstance(it, list) else [it])]
    return "\n".join([f"dn: {dn}", *lines, "", ""])


def person(name, **more):
    return entry(person_dn(name), objectClass="inetOrgPerson", uid=name, cn=name, sn=name,
                 userPassword=PASSWORD, **more)


def group(name, *members):
    return entry(group_dn(name), objectClass="groupOfNames", cn=name, member=[ROOT, *members])


COMPANY = "".join([
    entry(DOMAIN, objectClass=["dcObject", "organization"], dc="example", o="Example"),
    entry(PEOPLE, objectClass="organizationalUnit", ou="people"),
    entry(GROUPS, objectClass="organizationalUnit", ou="groups"),
    entry(READER["dn"], objectClass="person", cn="reader", sn="reader", userPassword=READER["password"]),
    person("ann", mail="ann@example.org", description=["team-a", "team-b"]), person("Bob", employeeType="contractor"),
    person("cy"), person("dee"), person("nobody"), person(ODD_NAME),
    group("admins", person_dn("ann")),
    group("shop", person_dn("ann"), person_dn("Bob"), person_dn(ODD_NAME), group_dn("interns")),
    # These two contain each other.
    group("interns", group_dn("summer")), group("summer", person_dn("cy"), group_dn("interns")),
    entry(group_dn("unix"), objectClass="posixGroup", cn="unix", gidNumber=100, memberUid="dee"),
    # Active Directory adds such references to a search from its root.
    entry(f"ou=elsewhere,{DOMAIN}", objectClass=["referral", "extensibleObject"], ou="elsewhere",
          ref=f"ldap://127.0.0.1:1/ou=elsewhere,{DOMAIN}"),
])
GROUP_MAP = {
    group_dn("admins"): {"tags": ["administrator"], "permissions": [{"vhost": "*"} | EVERYTHING]},
    "CN=Shop, OU=Groups, DC=Example, DC=org": {
        "tags": ["policymaker"],
        "permissions": [{"configure": r"^(shop|{username})\.", "write": r"^(shop\.|amq\.default)",
                         "read": r"^shop\."}]},
    group_dn("unix"): {"permissions": [EVERYTHING]},
}


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


class Directory:
    """It accepts an empty password as an anonymous login, as Active Directory does."""

    def __init__(self, folder, ldif="", settings=""):
        self.folder, self.process = folder, None
        (folder / "db").mkdir(parents=True)
        self.authority = Certificate(folder, "ldap-root")
        own = Certificate(folder, "ldap-server", self.authority)
        self.conf, self.log = folder / "slapd.conf", folder / "slapd.log"
        self.conf.write_text("\n".join([
            *(f"include {PACKAGE}/etc/ldap/schema/{it}.schema" for it in ("core", "cosine", "inetorgperson", "nis")),
            f"modulepath {PACKAGE}/usr/lib/ldap", "moduleload back_mdb.so", "allow bind_anon_dn",
            f"TLSCertificateFile {own.file}", f"TLSCertificateKeyFile {own.key_file}",
            "database mdb", f"directory {folder}/db", "dbnosync",
            f'suffix "{DOMAIN}"', f'rootdn "{ROOT}"', "rootpw root",
            "access to attrs=userPassword by anonymous auth by * none", "access to * by * read", settings, ""]))
        libraries = ":".join(str(it.parent) for it in PACKAGE.glob("usr/lib/**/libslapi*"))
        self.environment = os.environ | {"LD_LIBRARY_PATH": libraries}
        subprocess.run([PACKAGE / "usr/sbin/slapd", "-T", "add", "-q", "-f", self.conf], input=COMPANY + ldif,
                       text=True, env=self.environment, check=True)
        # Another process can take a port between its choice and the start.
        for _ in range(10):
            self.port, self.tls_port = free_port(), free_port()
            if self.try_start():
                break
        assert self.process.poll() is None, self.log.read_text()
        self.url, self.tls_url = f"ldap://localhost:{self.port}", f"ldaps://localhost:{self.tls_port}"

    def try_start(self):
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                [PACKAGE / "usr/sbin/slapd", "-d", "stats", "-f", self.conf,
                 "-h", f"ldap://127.0.0.1:{self.port} ldaps://127.0.0.1:{self.tls_port}"],
                stdout=log, stderr=subprocess.STDOUT, env=self.environment)
        while self.process.poll() is None:
            if "slapd starting" in self.log.read_text():
                with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.port)):
                    return True
            time.sleep(0.01)
        return False

    def stop(self):
        self.process.kill()
        self.process.wait()

    @contextlib.contextmanager
    def frozen(self):
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def binds_of(self, name):
        return len(re.findall(f'BIND dn="{re.escape(person_dn(name))}" method', self.log.read_text(), re.IGNORECASE))

    def requests(self):
        return len(re.findall(r'BIND dn=".*" method|SRCH base=', self.log.read_text()))

    def change(self, dn, *lines):
        subprocess.run(["ldapmodify", "-x", "-H", f"ldap://127.0.0.1:{self.port}", "-D", ROOT, "-w", "root"],
                       input="\n".join([f"dn: {dn}", *lines, ""]), text=True, check=True, stdout=subprocess.DEVNULL)

    def set_member(self, name, of, is_member):
        self.change(group_dn(of), "changetype: modify", f"{'add' if is_member else 'delete'}: member",
                    f"member: {person_dn(name)}")

    def set_password(self, name, password):
        self.change(person_dn(name), "changetype: modify", "replace: userPassword", f"userPassword: {password}")

    def delete(self, name):
        self.change(person_dn(name), "changetype: delete")

    def by_pattern(self, **more):
        """The section auth.ldap. A key whose value is None is left out."""
        keys = {"servers": [self.url], "user_dn": f"uid={{username}},{PEOPLE}", "groups": GROUP_MAP} | more
        return {key: it for key, it in keys.items() if it is not None}

    def by_search(self, **more):
        return self.by_pattern(**{"user_dn": None, "search": {"base": DOMAIN}, "account": READER} | more)


@pytest.fixture
def start_directory(tmp_path):
    started = []

    def start(ldif="", settings=""):
        started.append(Directory(tmp_path / f"directory{len(started)}", ldif, settings))
        return started[-1]

    yield start
    for it in started:
        it.stop()


@pytest.fixture
def directory(start_directory):
    return start_directory()


def admits(daemon, user, password=PASSWORD, vhost="/"):
    connection = amqp_wire.Connection(daemon.address)
    try:
        connection.handshake(user, password, vhost).close()
    except amqp_wire.ClosedByBroker:
        return False
    finally:
        connection.drop()
    return True


def may_declare(channel, queue):
    try:
        channel.connection.channel().queue(queue)
    except amqp_wire.ClosedByBroker as error:
        assert "ACCESS_REFUSED" in str(error)
        return False
    return True
