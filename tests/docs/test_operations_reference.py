"""The manual lists every metric and shovel key that the broker has."""
import itertools
import re
from pathlib import Path

import pytest
from daemon import Daemon
from management import Api

ROOT = Path(__file__).resolve().parents[2]


def page(name):
    return (ROOT / "docs" / f"{name}.md").read_text(encoding="utf-8")


def sources(pattern):
    files = sorted(ROOT.glob(pattern))
    assert files, f"no file matches {pattern}"
    return "\n".join(file.read_text(encoding="utf-8") for file in files)


def names_in_tables(text):
    """The code spans in table rows. `a_{b,c}` stands for a_b and a_c."""
    names = set()
    for row in re.findall(r"^\|.*", text, re.MULTILINE):
        for span in re.findall(r"`([^`]+)`", row):
            choices = [part.split(",") for part in re.split(r"[{}]", span)]
            names.update(map("".join, itertools.product(*choices)))
    return names


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    # Some metrics have a series only while there is a stream.
    config = "management: {port: 0}\nmetrics: {port: 0}\nqueues: [{name: log, arguments: {x-queue-type: stream}}]\n"
    daemon = Daemon(tmp_path_factory.mktemp("reference"), config).start()
    yield Api(daemon)
    daemon.stop()


def test_the_manual_has_exactly_leverets_metrics():
    # A single broker does not report the metrics of a cluster, so the names come from the source.
    known = set(re.findall(r'"(leveret_\w+)"', sources("server/management/prometheus/*.cc")))
    assert len(known) > 25 and "leveret_cluster_leader" in known
    assert set(re.findall(r"`(leveret_\w+)`(?:,| \|)", page("monitoring"))) == known


def test_the_manual_has_every_metric_and_family_that_the_broker_serves(api):
    families = set(re.findall(r'wants\("(\w+)"\)', sources("server/management/prometheus/*.cc")))
    assert len(families) > 15
    detailed = "/metrics/detailed?" + "&".join(f"family={family}" for family in families)
    series = {re.sub(r"^rabbitmq_(detailed_)?|{.*", "", name)
              for path in ("/metrics", "/metrics/per-object", detailed)
              for name in api.metrics(path)}
    histograms = {name.removesuffix("_bucket") for name in series if name.endswith("_bucket")}
    served = (series - {name + part for name in histograms for part in ("_bucket", "_sum", "_count")}) | histograms
    assert len(served) > 100
    assert sorted((served | families) - names_in_tables(page("monitoring"))) == []


def test_the_manual_has_every_shovel_key():
    source = sources("config/model/shovel_settings.cc")
    # The keys of both ends are read as `side + "key"`.
    reads = re.findall(r'keys\.\w+\((side \+ )?"([\w-]+)"', source)
    known = {side + key for of_end, key in reads for side in (("src-", "dest-") if of_end else ("",))}
    assert len(known) > 20
    assert sorted(known - set(re.findall(r"^\| `([\w-]+)` \|", page("shovels"), re.MULTILINE))) == []


def test_the_manual_has_every_option_of_a_shovel_uri():
    known = set(re.findall(r'(?:option\((?:uri, )?|\.query, )"(\w+)"', sources("server/links/*/*.cc")))
    assert len(known) > 7
    accepted = re.search(r"kLinkUriOptions =[^;]*", sources("config/model/uri_options.cc"))[0]
    assert set(re.findall(r'"(\w+)"', accepted)) == known
    assert sorted(known - names_in_tables(page("shovels"))) == []
