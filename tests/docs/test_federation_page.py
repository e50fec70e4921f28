"""The page on federation works as written, with one broker for each site, and lists every key."""
import re

from daemon import Daemon
from federation_sites import await_routes
from management import address_of
from markdown_pages import read, row_names
from page_reader import PageReader

PAGE = "docs/federation.md"
START_SITE = re.compile(r"leveret --data-dir (\w+) --port (\d+) --management-port (\d+) --metrics-port 0")


class SitesReader(PageReader):
    """The page starts its brokers on fixed ports, and passes their addresses to its programs as arguments."""

    allowed = re.compile(r"python3 client\.py localhost:\d|curl .* localhost:\d|leveretctl --data-dir \w+ ")

    def __init__(self, directory):
        super().__init__(directory)
        self.sites = []
        self.ports = {}

    def type_command(self, command, shown, line):
        if start := START_SITE.fullmatch(command):
            self.start_site(*start.groups())
        else:
            super().type_command(command, shown, line)
        if "list_bindings" in command:
            for site in self.sites:
                await_routes(site)

    def start_site(self, name, port, management_port):
        files = self.directory / f"{name}-files"
        files.mkdir()
        self.daemon = Daemon(files, config="")
        self.daemon.data = self.directory / name
        self.sites.append(self.daemon.start())
        self.ports |= {port: self.daemon.address[1], management_port: address_of(self.daemon)[1]}

    def with_real_ports(self, text):
        return re.sub(r"localhost:(\d+)", lambda match: f"127.0.0.1:{self.ports[match[1]]}", text)

    def stop(self):
        for site in self.sites:
            site.terminate()
        for site in self.sites:
            site.wait_exit()


def test_two_sites_and_a_blue_green_move(tmp_path):
    reader = SitesReader(tmp_path)
    try:
        reader.follow(read(PAGE))
    finally:
        reader.stop()
    assert len(reader.sites) == 4 and reader.outputs_checked >= 24


def test_every_upstream_key_has_a_row():
    keys = set(re.findall(r'(?:keys\.\w+\(|keys, )"([\w-]+)"', read("config/model/federation_settings.cc")))
    assert len(keys) >= 17
    assert keys - row_names(read(PAGE)) == {"upstream"}
