"""Stored wills, and the keep-alive."""
import pytest
from all_protocols import configuration, start_node  # noqa: F401
from auth_mocks import serve
from management import EVERYTHING, Api
from mqtt_wire import DISCONNECT, PINGRESP, PUBACK

# ruff: noqa: F811

WITH_WILL = b"\4"  # a reason code of DISCONNECT
NO_GRACE = {"will_grace": 0}
FULL_DISK = {"disk_free_limit": "4000000TiB"}


def restart(node, kill=True, **sections):
    if kill:
        node.daemon.process.kill()
        node.daemon.process.wait()
    else:
        node.daemon.stop()
    node.daemon.write_config(configuration(**sections))
    node.daemon.start()


def watch(node):
    node.mqtt("reader", keep=True).subscribe("#").disconnect()


def topics_until_return(node, *client_ids):
    """Returns what watch() has collected. A will that is due comes before the next message of its client."""
    for client_id in client_ids:
        node.mqtt(client_id).publish("back")
    reader, topics = node.mqtt("reader", keep=True), []
    while topics.count("back") < len(client_ids):
        topics.append(reader.receive().topic)
    reader.disconnect()
    return sorted(topic for topic in topics if topic != "back")


@pytest.mark.parametrize("kill", [True, False])
def test_wills_survive_a_restart_and_are_published_once(start_node, kill):
    node = start_node(mqtt={"retained_max_messages": 1})
    watch(node)
    node.mqtt("clean", version=4, will=("clean", {}))
    node.mqtt("kept", keep=True, will=("kept", {"content_type": "a/b"}), will_retain=True)
    node.mqtt("delayed", keep=True, will=("delayed", {"will_delay": 600})).close()
    node.mqtt("resumed", keep=True, will=("resumed", {"will_delay": 600})).close()
    node.mqtt("polite", will=("polite", {})).disconnect()
    restart(node, kill, mqtt=NO_GRACE, loops=3)
    node.mqtt("resumed", keep=True).disconnect()
    everyone = "clean", "kept", "delayed", "resumed", "polite"
    assert topics_until_return(node, *everyone) == ["clean", "delayed", "kept"]
    restart(node, kill=False, mqtt=NO_GRACE)
    assert topics_until_return(node, *everyone) == []
    will = node.mqtt().subscribe("#").receive()
    assert (will.topic, will.payload, will.qos, will.properties) == ("kept", b"gone", 1, {"content_type": b"a/b"})


def test_only_the_wills_of_clients_that_stay_away_are_published(start_node):
    node = start_node()
    watch(node)
    for name in ("returns", "away"):
        node.mqtt(name, will=(name, {}), will_retain=True)
    restart(node, mqtt={"will_grace": "1h"})
    assert topics_until_return(node, "returns") == []
    restart(node, kill=False, mqtt={"will_grace": "1ms"})
    node.mqtt().subscribe("away").receive()
    restart(node, kill=False, mqtt=NO_GRACE)
    assert topics_until_return(node, "returns", "away") == ["away"]


@pytest.mark.parametrize("keep", [True, False])
def test_another_user_does_not_cancel_a_stored_will(start_node, keep):
    node = start_node()
    watch(node)
    node.api("PUT", "users/other", {"password": "guest", "tags": ""})
    node.api("PUT", "permissions/%2F/other", EVERYTHING)
    node.mqtt("device", keep=keep, will=("will", {}))
    restart(node, mqtt={"will_grace": "1h"})
    node.mqtt("device", "other", keep=keep).disconnect()
    assert topics_until_return(node, "device") == ["will"]


def test_a_will_that_waits_for_an_alarm_gets_no_grace(start_node):
    node = start_node(limits=FULL_DISK)
    watch(node)
    device = node.mqtt("device", will=("will", {}))
    device.send(DISCONNECT, WITH_WILL)
    device.expect_end()
    # Each loop writes its wills in order, and the end of these connections waits for the disk.
    for _ in range(4):
        node.mqtt("later", will=("later", {})).disconnect()
    restart(node, mqtt={"will_grace": "1h"})
    assert topics_until_return(node, "device") == ["will"]


def test_deleting_a_session_ends_the_delay_of_its_will_but_not_the_grace(start_node):
    node = start_node()
    watch(node)
    node.mqtt("returns", keep=True, will=("returns", {"will_delay": 600}))
    restart(node, mqtt={"will_grace": "1h"})
    observer = node.mqtt().subscribe("away")
    away = node.mqtt("away", keep=True, will=("away", {"will_delay": 600}))
    away.send(DISCONNECT, WITH_WILL)
    away.expect_end()
    for name in ("returns", "away"):
        Api(node.daemon)("DELETE", f"queues/%2F/mqtt-subscription-{name}qos1")
    observer.receive()
    assert topics_until_return(node, "returns", "away") == ["away"]


def test_a_delay_that_has_begun_gets_no_grace(start_node):
    node = start_node()
    node.mqtt("device", keep=True, will=("t", {"will_delay": 1}), will_retain=True)
    restart(node, kill=False, mqtt={"will_grace": "1h"})
    assert node.mqtt().subscribe("t").receive().payload == b"gone"


def test_a_stored_will_needs_the_present_permissions(start_node):
    with serve(lambda *_: "allow") as service:
        auth = service.as_auth_service(topic_path=service.url + "/topic")
        node = start_node(auth=auth)
        node.api("PUT", "users/deleted", {"password": "guest", "tags": ""})
        node.api("PUT", "permissions/%2F/deleted", EVERYTHING)
        node.mqtt("deleted", "deleted", keep=True, will=("t", {"will_delay": 600}))
        node.api("DELETE", "users/deleted")
        for name in ("allowed", "denied"):
            node.mqtt(name, name, will=(name, {}), will_retain=True)
        service.answer = lambda _, form: "deny" if form["username"] == "denied" else "allow"
        restart(node, auth=auth, mqtt=NO_GRACE)
        node.mqtt("deleted")
        for name in ("deleted", "denied"):
            node.daemon.wait_log(f"the will of MQTT client '{name}' is dropped")
        assert node.mqtt().subscribe("#").receive().topic == "allowed"


def test_a_retained_will_takes_its_turn_among_other_publishers_of_its_topic(start_node):
    node = start_node(loops=4)
    reader = node.mqtt().subscribe("a.b/state")
    for number in range(8):
        node.mqtt(f"d{number}", will=("a.b/state", {}), will_retain=True)
        node.mqtt("other").publish("a.b/state", b"other", retain=True)
        node.mqtt(f"d{number}").publish("a.b/state", b"back", retain=True)
        messages = [reader.receive() for _ in range(3)]
        assert [message.payload for message in messages] == [b"other", b"gone", b"back"]
        assert len({message.topic for message in messages}) == 1


def test_pings_are_answered_and_a_disconnect_counts_behind_a_held_publish(start_node):
    node = start_node(limits=FULL_DISK)
    watch(node)
    device = node.mqtt("device", will=("will", {}))
    for topic in "abc":
        device.send_publish(topic, b"x" * 20_000, qos=0)
        device.ping()
    # This client returns during the alarm, which takes the session from its first connection.
    early = node.mqtt("early", will=("will", {}))
    early.send_publish("dropped", qos=2)
    for client in (device, early):
        client.send(DISCONNECT)
        client.close()
    node.mqtt("early")
    observer = node.mqtt().subscribe("c")
    node.daemon.reload(configuration(), "configuration reloaded")
    assert observer.receive().payload == b"x" * 20_000
    assert topics_until_return(node, "device", "early") == ["a", "b", "c"]


@pytest.mark.timed
def test_a_client_whose_pings_cannot_be_read_is_kept_alive(start_node):
    node = start_node(limits=FULL_DISK)
    device = node.mqtt(keep_alive=4)
    device.send_publish("t", b"x" * 270_000)
    device.expect(PINGRESP)
    node.daemon.reload(configuration(), "configuration reloaded")
    while (kind := device.read_packet()[0]) == PINGRESP:
        pass
    assert kind == PUBACK


def test_the_broker_imposes_a_keep_alive_on_clients_that_it_can_tell(start_node):
    node = start_node(mqtt={"keep_alive_max": 1})
    older = node.mqtt(version=4)
    assert [node.mqtt(keep_alive=asked).offered.get("keep_alive") for asked in (0, 1, 2)] == [1, None, 1]
    node.mqtt().expect_end(0x8D)
    older.ping()
