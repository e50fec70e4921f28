"""What a service's surroundings get: notices for systemd, and logs for programs."""
import json
import socket

from management import Api


def test_systemd_hears_of_readiness_life_and_the_time_for_a_stop(start_daemon, monkeypatch):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind("")
        systemd.settimeout(60)
        monkeypatch.setenv("NOTIFY_SOCKET", "@" + systemd.getsockname()[1:].decode())
        monkeypatch.setenv("WATCHDOG_USEC", "400000")
        daemon = start_daemon("shutdown: {drain: 200s}\n")
        assert [systemd.recv(100) for _ in range(3)] == [b"READY=1", b"WATCHDOG=1", b"WATCHDOG=1"]
        daemon.process.terminate()
        notices = (it for it in iter(lambda: systemd.recv(100), b"") if it != b"WATCHDOG=1")
        assert [next(notices), next(notices)] == [b"STOPPING=1", b"EXTEND_TIMEOUT_USEC=260000000"]
        daemon.wait_exit()


def test_the_log_is_json_by_area_without_repeats_and_changes_have_their_own(start_daemon, connect, tmp_path):
    audit = tmp_path / "audit"
    daemon = start_daemon(f"logging: {{format: json, repeats: 1, areas: {{connection: error}}, audit_file: {audit}}}\n")
    connect(daemon.address).close()
    for number in range(20):
        Api(daemon, f'"{number}').send("GET", "whoami")
    Api(daemon)("PUT", "vhosts/shop")
    daemon.stop()
    areas = [json.loads(line)["area"] for line in daemon.output().splitlines()]
    assert "connection" not in areas and 0 < areas.count("auth") < 20
    assert "more lines like this one are left out" in daemon.output()
    assert json.loads(audit.read_text())["msg"].endswith("PUT /api/vhosts/shop: 201")
