"""x-consistent-hash, x-modulus-hash, x-random and x-local-random: each message goes to one queue."""

from checks import same

from .exchanges import returned
from .harness import add_scenario, scenario

HASH, MODULUS, RANDOM, LOCAL = "x-consistent-hash", "x-modulus-hash", "x-random", "x-local-random"
BINDING_KEYS = {HASH: "1", MODULUS: "any", RANDOM: "any", LOCAL: ""}


def bound(broker, kind, weights=None, prefix=None, **arguments):
    """An exchange and its queues. With a `prefix`, their names and so their hashes are the same in each run."""
    exchange = broker.exchange(kind, arguments={key.replace("_", "-"): value
                                                for key, value in arguments.items()})
    queues = []
    for key in weights or [BINDING_KEYS[kind]] * 3:
        queues.append(broker.queue(prefix and f"{prefix}-{len(queues)}"))
        broker.bind(queues[-1], exchange, key)
    return exchange, queues


def owners(broker, exchange, queues, messages):
    """Publishes (key, properties) pairs; the queue of each."""
    for number, (key, properties) in enumerate(messages):
        broker.publish(key, str(number), exchange, **properties)
    same("confirmed", broker.confirmed("last", str(len(messages)), exchange), True)
    found = {}
    for queue in queues:
        for body in broker.bodies(queue):
            same("another queue of the message", found.get(int(body)), None)
            found[int(body)] = queue
    same("messages", sorted(found), list(range(len(messages) + 1)))
    return [found[number] for number in range(len(messages))]


def by_keys(count, **properties):
    return [(f"key {number}", properties) for number in range(count)]


def every_message_is_in_one_queue(kind):
    def check(broker):
        exchange, queues = bound(broker, kind)
        where = owners(broker, exchange, queues, by_keys(600))
        for queue in queues:
            same("a fair share", 100 < where.count(queue) < 300 or where.count(queue), True)

    return check


def a_key_keeps_its_queue(kind):
    def check(broker):
        exchange, queues = bound(broker, kind)
        first = owners(broker, exchange, queues, by_keys(50))
        same("again", owners(broker, exchange, queues, by_keys(50, message_id="other")), first)

    return check


def chance_decides_for_each_message(kind):
    def check(broker):
        exchange, queues = bound(broker, kind)
        where = owners(broker, exchange, queues, [("the same key", {})] * 600)
        for queue in queues:
            same("a fair share", 100 < where.count(queue) < 300 or where.count(queue), True)

    return check


def nothing_bound_is_no_route(kind):
    def check(broker):
        queue, unbound, alternate = broker.queue(), broker.exchange(kind), broker.exchange()
        same("confirmed", broker.confirmed("key", "lost", unbound), True)
        same("returned", returned(broker, unbound), [(312, unbound, "none")])
        with_alternate = broker.exchange(kind, arguments={"alternate-exchange": alternate})
        broker.bind(queue, alternate)
        broker.publish("key", "kept", with_alternate)
        same("body", broker.take(queue).body, "kept")

    return check


def a_queue_gets_nothing_once_it_is_unbound(kind):
    def check(broker):
        exchange, queues = bound(broker, kind)
        broker.channel.queue_unbind(queues[1], exchange, BINDING_KEYS[kind])
        where = owners(broker, exchange, queues, by_keys(200))
        same("queues", set(where), {queues[0], queues[2]})

    return check


def an_exchange_may_be_what_a_message_goes_to(kind):
    def check(broker):
        exchange, groups = broker.exchange(kind), []
        for _ in range(2):
            behind = broker.exchange("fanout")
            broker.channel.exchange_bind(behind, exchange, BINDING_KEYS[kind])
            groups.append([broker.queue(), broker.queue()])
            for queue in groups[-1]:
                broker.bind(queue, behind)
        for key, _ in by_keys(100):
            same("confirmed", broker.confirmed(key, key, exchange), True)
        first, second = ([broker.bodies(queue) for queue in group] for group in groups)
        same("the same behind one exchange", (first[0], second[0]), (first[1], second[1]))
        same("messages", len(first[0]) + len(second[0]), 100)
        same("both exchanges", bool(first[0] and second[0]), True)

    return check


for each in (HASH, MODULUS, RANDOM, LOCAL):
    for make in (every_message_is_in_one_queue, nothing_bound_is_no_route,
                 a_queue_gets_nothing_once_it_is_unbound,
                 a_key_keeps_its_queue if each in (HASH, MODULUS) else chance_decides_for_each_message):
        add_scenario(make(each), f"{each}-{make.__name__.replace('_', '-')}", each, plugin=each)
for each in (HASH, MODULUS, RANDOM):
    add_scenario(an_exchange_may_be_what_a_message_goes_to(each),
                 f"{each}-an-exchange-may-be-what-a-message-goes-to", each, plugin=each)


@scenario(HASH, plugin=HASH)
def load_follows_the_weights(broker):
    exchange, queues = bound(broker, HASH, ("1", "3"), prefix="weighted")
    share = owners(broker, exchange, queues, by_keys(4000)).count(queues[0])
    same("a quarter", 850 < share < 1150 or share, True)


@scenario(HASH, plugin=HASH)
def a_new_queue_takes_keys_from_all_and_moves_no_others(broker):
    # Fixed names, because about one random name in a hundred would share a group with an old queue, and move more keys.
    exchange, queues = broker.exchange(HASH), [broker.queue(f"hashed-{number}") for number in range(3)]
    for queue in queues:
        broker.bind(queue, exchange, "2")
    before = owners(broker, exchange, queues, by_keys(600))
    queues.append(broker.queue("hashed-3"))
    broker.bind(queues[-1], exchange, "2")
    after = owners(broker, exchange, queues, by_keys(600))
    moved = [was for was, now in zip(before, after) if now != was]
    same("all moved to the new one", len(moved), after.count(queues[-1]))
    same("from all", set(moved), set(queues[:-1]))
    same("a quarter", 80 < len(moved) < 230 or len(moved), True)


@scenario(HASH, plugin=HASH)
def the_weight_is_an_integer_from_one_on(broker):
    exchange, queue = broker.exchange(HASH), broker.queue()
    for key, text in [("foo", 'The binding key must be an integer: <<"foo">>'),
                      ("1.5", 'The binding key must be an integer: <<"1.5">>'),
                      ("", "The binding key must be an integer: <<>>"),
                      ("0", "The binding key must be greater than 0"),
                      ("-1", "The binding key must be greater than 0")]:
        broker.refused(lambda channel, key=key: channel.queue_bind(queue, exchange, key), 406,
                       "PRECONDITION_FAILED - " + text)


@scenario(HASH, plugin=HASH)
def a_header_is_hashed_instead_of_the_key(broker):
    exchange, queues = bound(broker, HASH, prefix="by-header", hash_header="who")
    messages = [(f"key {number}", {"headers": {"who": f"customer {number % 10}"}})
                for number in range(100)]
    where = owners(broker, exchange, queues, messages)
    same("customers keep their queue", where, where[:10] * 10)
    same("more than one queue", len(set(where)) > 1, True)


@scenario(HASH, plugin=HASH)
def messages_without_what_is_hashed_are_all_in_one_queue(broker):
    for arguments in {"hash_header": "who"}, {"hash_property": "message_id"}:
        exchange, queues = bound(broker, HASH, **arguments)
        where = owners(broker, exchange, queues, by_keys(50, headers={"other": 1}))
        same("queues", len(set(where)), 1)


@scenario(HASH, plugin=HASH)
def a_property_is_hashed_instead_of_the_key(broker):
    for name, value in (("message_id", "value {}".format), ("correlation_id", "value {}".format),
                        ("timestamp", lambda number: 1700000000 + number)):
        exchange, queues = bound(broker, HASH, prefix=f"by-{name}", hash_property=name)
        messages = [(f"key {number}", {name: value(number % 10)}) for number in range(100)]
        where = owners(broker, exchange, queues, messages)
        same("values keep their queue", where, where[:10] * 10)
        same("more than one queue", len(set(where)) > 1, True)


@scenario(HASH, plugin=HASH)
def only_one_thing_is_hashed_and_not_any_property(broker):
    for arguments, text in [
            ({"hash-header": "h", "hash-property": "message_id"},
             "hash-header and hash-property are mutually exclusive"),
            ({"hash-property": "app_id"}, "Unsupported property: app_id")]:
        broker.refused(lambda channel, arguments=arguments: channel.exchange_declare(
            broker.name("x"), HASH, arguments=arguments), 406, "PRECONDITION_FAILED - " + text)


@scenario(LOCAL, plugin=LOCAL)
def a_local_random_exchange_takes_empty_keys_and_classic_queues(broker):
    exchange = broker.exchange(LOCAL)
    classic, quorum = broker.queue(), broker.quorum()
    for queue, key, text in [
            (classic, "k", "Non empty binding 'k' key not permitted"),
            (quorum, "", "Queue type rabbit_quorum_queue not valid for this exchange type")]:
        broker.refused(lambda channel, queue=queue, key=key: channel.queue_bind(
            queue, exchange, key), 406, "PRECONDITION_FAILED - " + text)
