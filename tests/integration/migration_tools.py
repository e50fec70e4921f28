"""What the tests of leveretctl migrate share."""
import subprocess

from daemon import binary
from management import EVERYTHING, QUICK_HASHES, Api, address_of, eventually

PASSWORD = "s3cret/word"


class Brokers:
    def __init__(self, start_daemon, connect, folder):
        self.old, self.new = Api(start_daemon(QUICK_HASHES)), Api(start_daemon(QUICK_HASHES))
        self.old("PUT", "users/mover", {"password": PASSWORD, "tags": "administrator"})
        self.old("PUT", "permissions/%2F/mover", EVERYTHING)
        self.connect, self.folder, self.running = connect, folder, []
        self.url = "http://mover:s3cret%2Fword@{}:{}".format(*address_of(self.old.daemon))

    def channel(self, api, **login):
        return self.connect(api.daemon.address, **login).channel()

    def start(self, *options, url=None, target=None):
        with (self.folder / "output").open("w") as output:
            self.running.append(subprocess.Popen(
                [binary().with_name("leveretctl"), *(target or ["--data-dir", self.new.daemon.data]), "migrate",
                 url or self.url, "--quiet-period", "0", *options],
                stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT))
        return self.running[-1]

    def output(self):
        return (self.folder / "output").read_text()

    def await_output(self, text):
        eventually(lambda: self.running[-1].poll() is not None or text in self.output())
        assert text in self.output()

    def end(self, code=0):
        assert self.running[-1].wait(120) == code, self.output()
        assert "s3cret" not in self.output() and "\x1b" not in self.output()
        return self.output()

    def run(self, *options, code=0, **where):
        self.start(*options, **where)
        return self.end(code)

    def await_depth(self, queue, count):
        eventually(lambda: self.new.send("GET", "queues/%2F/" + queue)[1].get("messages") == count)

    def kill_commands(self):
        for process in self.running:
            process.kill()
            process.wait()
