"""The raw-socket client of the wire tests, for the programs of this folder."""
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))

from amqp_codec import NAMES, SPEC, Reader, frame, header_payload, method_payload  # noqa: E402
from amqp_wire import ClosedByBroker, Connection, NoReply, SocketClosed, connect  # noqa: E402
from daemon import Daemon, loops  # noqa: E402

__all__ = ["NAMES", "SPEC", "Reader", "frame", "header_payload", "method_payload", "ClosedByBroker", "Connection",
           "NoReply", "SocketClosed", "connect", "Daemon", "LOOPS"]

LOOPS = int(loops())
