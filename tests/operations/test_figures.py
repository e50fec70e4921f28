"""What KEDA, exporters and readers with strict types find in the answers."""
from urllib.parse import quote

TYPES = {
    "overview": {str: "node cluster_name rabbitmq_version erlang_version management_version product_name rates_mode "
                      "listeners.0.protocol exchange_types.0.name",
                 int: "object_totals.consumers queue_totals.messages message_stats.publish churn_rates.queue_created "
                      "listeners.0.port", float: "message_stats.publish_details.rate"},
    "nodes": {str: "name os_pid type", bool: "running mem_alarm disk_free_alarm", list: "partitions enabled_plugins",
              int: "uptime mem_used mem_limit disk_free disk_free_limit fd_used fd_total proc_total processors"},
    "queues/$/q": {str: "type state node policy consumer_details.0.consumer_tag", bool: "durable exclusive auto_delete",
                   int: "messages consumers memory message_bytes messages_persistent messages_ram reductions "
                        "effective_policy_definition.max-length", float: "consumer_utilisation", dict: "arguments"},
    "queues/$/safe": {str: "leader", list: "members online"},
    "queues/$/own": {int: "owner_pid_details.peer_port"},
    "exchanges/$/amq.default": {str: "type", bool: "internal", int: "message_stats.publish_in", list: "incoming"},
    "vhosts/$/connections": {str: "name user state protocol peer_host auth_mechanism", bool: "ssl",
                             int: "channels connected_at frame_max recv_oct send_pend", dict: "client_properties"},
    "vhosts/$/channels": {str: "name connection_details.name", bool: "confirm transactional",
                          int: "number prefetch_count consumer_count messages_unconfirmed acks_uncommitted"},
    "consumers/$": {str: "queue.name channel_details.connection_name activity_status", bool: "active ack_required"},
    "vhosts/$": {list: "tags", dict: "metadata cluster_state", bool: "tracing", int: "messages"},
    "users": {str: "password_hash hashing_algorithm", list: "tags", dict: "limits"},
    "whoami": {str: "name", list: "tags"},
    "cluster-name/": {str: "name"},
    "policies/$": {str: "apply-to", int: "priority"},
    "feature-flags": {str: "name desc state stability provided_by"},
    "nodes/{node}/memory": {int: "memory.total.rss memory.binary"},
    "auth/attempts/{node}": {str: "protocol", int: "auth_attempts_failed"},
}


def dig(value, path):
    for step in ("0." * isinstance(value, list) + path).split("."):
        value = {str(n): one for n, one in enumerate(value)} if isinstance(value, list) else value or {}
        value = value.get(step)
    return value


def at_work(api):
    """Of five messages in q a consumer holds two."""
    channel = api.connect().channel()
    channel.call("basic.qos", prefetch_count=2)
    channel.consume(channel.queue("q"))
    for _ in range(5):
        channel.publish("", "q", b"m")
    channel.deliveries(2)
    return channel


def test_fields_have_their_types(api):
    api("PUT policies/$/p", {"pattern": "^q", "definition": {"max-length": 9}})
    channel = at_work(api)
    channel.queue("safe", durable=True, arguments={"x-queue-type": "quorum"})
    channel.queue("own", exclusive=True)
    node = api("GET overview")["node"]
    for path, kinds in TYPES.items():
        wanted = {field: kind for kind, fields in kinds.items() for field in fields.split()}
        answer = api.settled(path.format(node=node), lambda it, of=wanted: None not in (dig(it, one) for one in of))
        assert {field: type(dig(answer, field)) for field in wanted} == wanted, path
    [listed] = api("GET vhosts/$/channels")
    assert api(f"GET channels/{quote(listed['name'])}")["consumer_details"][0]["prefetch_count"] == 2
    assert len(api(f"GET connections/{quote(listed['connection_details']['name'])}/channels")) == 1


def test_keda_reads_lengths_and_rates(api):
    channel = at_work(api)
    channel.queue("a")
    assert api.settled("queues/$/q", lambda it: it.get("messages") == 5)["messages_unacknowledged"] == 2
    assert channel.ready("q") == 3
    page = api.settled("queues/$?page=1&use_regex=true&pagination=false&name=%5Eq&page_size=100",
                       lambda it: dig(it, "items.0.messages_ready") == 3)
    assert (page["page_count"], page["item_count"]) == (1, 1)
    assert api("GET queues/$?sort=messages&sort_reverse=true")[0]["name"] == "q"

    def flows(queue):
        channel.publish("", "q", b"m")
        channel.get("q")
        return all(dig(queue, f"message_stats.{name}_details.rate") for name in ("publish", "deliver_get"))

    samples = api.settled("queues/$/q?lengths_age=20&lengths_incr=5", flows)["messages_details"]["samples"]
    assert samples[0]["timestamp"] - samples[1]["timestamp"] == 5000
