"""The examples of docs/content-routing.md print what they promise, with a stock client."""
import subprocess
import sys
from pathlib import Path

import pytest

EXAMPLES = Path(__file__).resolve().parents[3] / "exchange/examples"
OUTPUT = {
    "credit_bureaus": ["120 -> best of 1: bureau.local at 6.9 %", "7500 -> best of 2: bureau.national at 4.2 %",
                       "80000 -> best of 3: bureau.national at 4.2 %"],
    "price_alerts": ["bargains <- 47.90 48.30", "acme <- 48.30 48.31"],
    "service_discovery": ["one provider: printer.slow", "a better one comes: printer.fast",
                          "it does not renew its subscription: printer.slow", "the last one leaves: nobody"],
    "letters": ["last: Apple -> letters.one", "last: Berry -> letters.two", "last: Cherry -> letters.two",
                "all: Apple -> letters.one", "all: Berry -> letters.one letters.two", "all: Cherry -> letters.two"],
    "routing_slip": ["validate: ok", "charge: failed, will be retried", "charge: ok", "ship: ok",
                     "finished: order 17 after validate, charge, ship"],
    "closed_list": ["queue.bind: 403", "control message: access-refused", 'the member gets: {"tier": "basic"}'],
}


@pytest.mark.parametrize("example", OUTPUT)
def test_an_example_runs(start_daemon, example):
    configuration = EXAMPLES / f"{example}.yaml"
    host, port = start_daemon(configuration.read_text() if configuration.exists() else "").address
    output = subprocess.check_output([sys.executable, EXAMPLES / f"{example}.py", f"amqp://{host}:{port}"], text=True,
                                     timeout=90)
    assert output.splitlines() == OUTPUT[example]
