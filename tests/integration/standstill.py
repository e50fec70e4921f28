"""Tests marked `timed` race the broker's own clock: a time to live, a time-out. If the machine stands still in the
middle, such a run says nothing. So one that has failed, and in which a standstill was measured, is run again."""
import threading
import time

from _pytest.runner import runtestprotocol

STANDSTILL = 0.1
TRIES = 5


class Watch:
    """Measures the longest time in which a thread that wanted to run could not."""

    def __enter__(self):
        self.longest, self.last, self.ended = 0.0, time.monotonic(), threading.Event()
        self.thread = threading.Thread(target=self.run)
        self.thread.start()
        return self

    def run(self):
        ended = False
        while not ended:
            ended = self.ended.wait(0.01)
            now = time.monotonic()
            self.longest, self.last = max(self.longest, now - self.last), now

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()


def pytest_runtest_protocol(item, nextitem):
    if not item.get_closest_marker("timed"):
        return None
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    for _ in range(TRIES):
        with Watch() as watch:
            reports = runtestprotocol(item, log=False, nextitem=nextitem)
        if watch.longest < STANDSTILL or [report.when for report in reports if report.failed] != ["call"]:
            break
        item.config.get_terminal_writer().line(f"\n{item.nodeid}: void, the machine stood for {watch.longest:.1f} s")
    for report in reports:
        item.ihook.pytest_runtest_logreport(report=report)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True
