"""Every type of exchange can be declared and bound in the configuration file, and takes CC and BCC."""
import pytest

# Arguments of the exchange, and the key of a binding that takes a message with BCC a/b.
TYPES = {
    "direct": ("", "a/b"), "fanout": ("", ""), "topic": ("", "a/b.#"), "headers": ("", ""),
    "x-consistent-hash": ("", "1"), "x-random": ("", ""), "x-local-random": ("", ""), "x-modulus-hash": ("", ""),
    "x-delayed-message": ("x-delayed-type: direct", "a/b"), "x-recent-history": ("x-recent-history-length: 3", ""),
    "x-message-deduplication": ("x-cache-size: 10", ""), "x-router": ("x-conflict: First", "a/b"),
    "x-mqtt-topic": ("", "a/+"), "x-routing-slip": ("", "a/b"), "x-federation-upstream": ("x-max-hops: 1", ""),
}


@pytest.mark.parametrize("kind", TYPES)
def test_it_routes(start_daemon, connect, kind):
    arguments, key = TYPES[kind]
    daemon = start_daemon(f"exchanges: [{{name: x, type: {kind}, arguments: {{{arguments}}}}}]\n"
                          f"queues: [q]\nbindings: [{{source: x, destination: q, routing_key: '{key}'}}]")
    channel = connect(daemon.address).channel()
    channel.publish("x", "", "hello", headers={"CC": ["other"], "BCC": ["a/b"]})
    assert channel.get_soon("q").properties["headers"] == {"CC": ["other"]}
