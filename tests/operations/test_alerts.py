"""The alert rules fire when they should, and use metrics that exist."""
import re
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RULES = (ROOT / "docker/chart/alerts.yaml").read_text()
CASES = ROOT / "tests/operations/alerts_test.yaml"


def test_each_alert_fires_only_for_its_problem():
    assert set(re.findall(r"alert: (\w+)", RULES)) == set(re.findall(r'alertname="(\w+)"', CASES.read_text()))
    subprocess.run(["promtool", "test", "rules", CASES], check=True)


def test_the_alerts_use_documented_metrics():
    """One broker does not report all of them. tests/docs compares the manual with the program."""
    manual = (ROOT / "docs/monitoring.md").read_text()
    for name in set(re.findall(r"(\w+)\{job", RULES)) - {"up"}:
        assert f"`{name.removeprefix('rabbitmq_').removesuffix('_bucket')}`" in manual
