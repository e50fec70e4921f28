"""Network namespaces on a bridge, with cuts between them. They end with this process, and touch no other network."""
import ctypes
import os
import subprocess

from disks import NotPossible, need, run

CLONE_NEWNET, CLONE_NEWNS = 0x40000000, 0x20000
LIBC = ctypes.CDLL(None, use_errno=True)


def _enter_new_namespace():
    """Returns a path that keeps it alive."""
    if LIBC.unshare(CLONE_NEWNET) != 0:
        raise NotPossible(f"no network namespace: {os.strerror(ctypes.get_errno())}")
    run("ip", "link", "set", "lo", "up")
    return f"/proc/{os.getpid()}/fd/{os.open('/proc/thread-self/ns/net', os.O_RDONLY)}"


class Host:
    def __init__(self, number):
        self.address = f"192.0.2.{number}"
        self.namespace = _enter_new_namespace()
        self.prefix = ["nsenter", f"--net={self.namespace}"]

    def _filter(self, rules):
        subprocess.run([*self.prefix, "nft", "-f", "-"], input=rules, text=True, check=True)

    def drop_from(self, others):
        """All that these send to this host is lost."""
        addresses = ", ".join(other.address for other in others)
        self._filter(f"table inet cuts {{\n chain input {{\n type filter hook input priority 0;\n"
                     f"ip saddr {{ {addresses} }} drop\n }}\n }}\n")

    def limit_output(self, rate):
        """`rate`: as tc takes it, such as 100mbit. heal() does not undo this."""
        run(*self.prefix, "tc", "qdisc", "replace", "dev", "eth0", "root", "tbf", "rate", rate, "burst", "256k",
            "latency", "20ms")

    def heal(self):
        self._filter("flush ruleset\n")


def keep_mounts_private():
    """A container that starts meanwhile would copy them, and so keep a file system whose power was cut from ending."""
    need("mount")
    if LIBC.unshare(CLONE_NEWNS) != 0:
        raise NotPossible(f"no mount namespace: {os.strerror(ctypes.get_errno())}")
    run("mount", "--make-rprivate", "/")


def make_hosts(count):
    """Leaves this process in one more namespace, from which it reaches them all. Before any thread is started."""
    need("ip", "nft", "nsenter")
    hosts = [Host(number) for number in range(1, count + 1)]
    _enter_new_namespace()
    run("ip", "link", "add", "bridge0", "type", "bridge")
    run("ip", "address", "add", "192.0.2.100/24", "dev", "bridge0")
    run("ip", "link", "set", "bridge0", "up")
    for number, host in enumerate(hosts):
        run("ip", "link", "add", f"host{number}", "type", "veth", "peer", "name", "eth0", "netns", host.namespace)
        run("ip", "link", "set", f"host{number}", "master", "bridge0", "up")
        run(*host.prefix, "ip", "address", "add", f"{host.address}/24", "dev", "eth0")
        run(*host.prefix, "ip", "link", "set", "eth0", "up")
    return hosts
