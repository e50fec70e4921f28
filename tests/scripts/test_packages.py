"""server/packages.sh on systems that are made of a few shell scripts."""
import os
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
BOOST = "'libboost-dev>=1.81|libboost1.81-dev'"


class System:
    """A PATH with the base tools, to which a test adds programs."""

    def __init__(self, folder):
        self.folder = folder
        for tool in ("bash", "env", "grep", "sed", "sort"):
            (folder / tool).symlink_to(shutil.which(tool))

    def add(self, name, script):
        (self.folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.folder / name).chmod(0o755)

    def add_apt(self, offered, installed=None, user=0):
        def answers(versions, text):
            return "for name; do :; done; case $name in\n" + "".join(
                f"{name}) echo '{text}{version}';;\n" for name, version in versions.items()) + "esac"

        self.add("id", f"echo {user}")
        self.add("dpkg", 'printf "%s\\n" "$4" "$2" | sort -C -V')
        self.add("dpkg-query", answers(installed or {}, "installed "))
        self.add("apt-cache", answers(offered, "  Candidate: "))
        self.add("apt-get", 'echo "apt-get $*" >&2')

    def run(self, command):
        done = subprocess.run([self.folder / "bash", "-euo", "pipefail", "-c", f". server/packages.sh; {command}"],
                              env={"PATH": os.fspath(self.folder)}, cwd=ROOT, text=True, capture_output=True,
                              check=False)
        return done.returncode, done.stderr


@pytest.fixture
def system(tmp_path):
    return System(tmp_path)


@pytest.mark.parametrize(("offered", "chosen"), [
    ({"libboost-dev": "1.74.0.3", "libboost1.81-dev": "1.81.0-5"}, "libboost1.81-dev"),
    ({"libboost-dev": "1.83.0.2", "libboost1.81-dev": "(none)"}, "libboost-dev"),
    ({"libboost-dev": "1.100.0"}, "libboost-dev")])
def test_the_package_is_chosen_by_what_the_system_offers(system, offered, chosen):
    system.add_apt(offered)
    code, said = system.run(f"install_missing {BOOST}")
    assert code == 0 and said.endswith(f"--no-install-recommends {chosen}\n")


def test_a_package_without_a_minimum_version_may_have_any(system):
    system.add_apt({"librapidcheck-dev": "0~1048"})
    system.add("dpkg", "exit 1")
    assert system.run("install_missing librapidcheck-dev")[1].endswith("--no-install-recommends librapidcheck-dev\n")


def test_apt_is_not_asked_for_what_is_installed(system):
    system.add_apt({}, installed={"libboost1.81-dev": "1.81.0-5"})
    assert system.run(f"install_missing {BOOST}") == (0, "")


def test_a_user_installs_through_sudo_or_is_told_what_is_missing(system):
    system.add_apt({"cmake": "3.25"}, user=1000)
    code, said = system.run("install_missing cmake")
    assert code == 0 and "needs root or sudo:\n  cmake\n" in said and "apt-get" not in said
    system.add("sudo", 'echo "sudo $*" >&2')
    assert "sudo env DEBIAN_FRONTEND=noninteractive apt-get" in system.run("install_missing cmake")[1]


def test_without_apt_the_needs_are_listed_and_the_tools_are_checked(system):
    system.add("ninja", "echo 1.11.1")
    system.add("pkg-config", "echo 1.8.1")
    system.add("cmake", "echo cmake version 3.9.6")
    code, said = system.run("install_build_packages")
    assert code == 1 and "libboost-dev >= 1.81, or libboost1.81-dev" in said
    assert "needs cmake 3.25 or later, but found 3.9.6" in said
    system.add("cmake", "echo cmake version 4.0.1")
    assert "found no c++" in system.run("install_build_packages")[1]
    system.add("c++", "true")
    assert system.run("install_build_packages")[0] == 0


def test_clang_is_chosen_if_it_works_and_the_user_names_no_compiler(system):
    assert system.run("choose_compiler >&2") == (0, "c++\n")
    system.add_apt({"clang-19": "1:19.1.7"})
    assert system.run("CXX=g++-14 choose_compiler >&2") == (0, "g++-14\n")
    assert "--no-install-recommends clang-19\n" in system.run("choose_compiler")[1]
    system.add("clang++-19", "exit 1")
    assert system.run("choose_compiler >&2") == (0, "c++\n")
    system.add("clang++-19", "true")
    assert system.run("choose_compiler >&2") == (0, "clang++-19\n")


def test_a_failed_installation_is_listed_and_the_script_continues(system):
    system.add_apt({"ccache": "4.7"})
    system.add("apt-get", "exit 100")
    code, said = system.run("install_missing ccache")
    assert code == 0 and "could not install these packages:\n  ccache\n" in said


@pytest.mark.parametrize(("value", "result"), [
    ("on", (0, "ON\n")), ("off", (0, "OFF\n")), ("0", (0, "OFF\n")), ("", (0, "OFF\n")),
    ("OM", (1, "LEVERET_CLUSTER is 'OM'. Set it to ON or OFF.\n"))])
def test_a_switch_takes_the_usual_spellings_and_no_typo(system, value, result):
    assert system.run(f'LEVERET_CLUSTER={value}; read_switches; echo "$LEVERET_CLUSTER" >&2') == result


def test_an_old_rust_is_refused_before_the_build(system):
    system.add_apt({"cargo": "0.66.0", "protobuf-compiler": "3.21", "ca-certificates": "1"})
    system.add("cargo", "echo cargo 1.65.0")
    code, said = system.run("install_cluster_packages")
    assert code == 1 and "but found 1.65.0" in said


def test_the_version_of_rust_is_the_one_that_the_engine_names(system):
    version = system.run('echo "$rust_version" >&2')[1].strip()
    assert f'rust-version = "{version}"' in (ROOT / "server/ha/cluster/engine/Cargo.toml").read_text()


@pytest.mark.parametrize(("cores", "compiler", "memory", "batches"), [
    (2, "clang++-19", 16000, "few"), (8, "clang++-19", 16000, "many"), (8, "clang++-19", 4000, "few"),
    (8, "g++", 4000, "library"), (2, "clang++-19", 2000, "library")])
def test_the_batches_fit_the_cores_and_the_memory(system, cores, compiler, memory, batches):
    system.add("nproc", f"echo {cores}")
    assert system.run(f"choose_batches {compiler} {memory} >&2") == (0, f"{batches}\n")
