"""Two synchronous clients of AMQP 1.0, which both use the codec of Qpid Proton.

`Client` runs Proton's engine, so it keeps to the protocol and notices when the broker does not. `RawClient` sends
frames as they are given, right or wrong. Neither grants credit or settles a message unless the test says so.
"""
import contextlib
import itertools
import socket
import struct
import time
import uuid
from collections import deque
from urllib.parse import quote

import proton
from proton import Array, Condition, Data, Described, Endpoint, Message, Terminus, symbol, ubyte, uint, ulong, ushort

import websocket_wire

TIMEOUT = 60
SASL_HEADER, AMQP_HEADER = b"AMQP\3\1\0\0", b"AMQP\0\1\0\0"
ACCEPTED, REJECTED, RELEASED, MODIFIED = "accepted", "rejected", "released", "modified"
OUTCOMES = {ACCEPTED: 0x24, REJECTED: 0x25, RELEASED: 0x26, MODIFIED: 0x27}
SECTIONS = dict(zip(("header", "delivery_annotations", "message_annotations", "properties", "application_properties",
                     "data", "sequence", "value", "footer"), range(0x70, 0x79), strict=True))
_numbers = itertools.count(1)


def queue_address(name):
    return "/queues/" + quote(name, safe="")


def exchange_address(name, key=None):
    return "/exchanges/" + "/".join(quote(part, safe="") for part in (name, key) if part is not None)


def symbol_keys(mapping):
    return {symbol(key) if isinstance(key, str) else key: value for key, value in mapping.items()}


def symbol_array(names):
    return Array(proton.UNDESCRIBED, Data.SYMBOL, *map(symbol, names))


def selector(text):
    return {"jms-selector": Described(ulong(0x468c00000004), text)}


def sql_filter(text):
    return {"sql-filter": Described(symbol("amqp:sql-filter"), text)}


def encode(value):
    """A Python int is a long. Proton has classes for the other types, such as `uint` and `symbol`."""
    data = Data()
    data.put_object(value)
    return data.encode()


def decode(raw):
    """The first value, and the bytes after it."""
    data = Data()
    size = data.decode(raw)
    return _value_of(data), raw[size:]


def _value_of(data):
    data.rewind()
    return data.get_object() if data.next() else None


def section(name, value):
    """One encoded section of a message. The names are those of SECTIONS."""
    return encode(Described(ulong(SECTIONS[name]), value))


def sections(raw):
    """Splits an encoded message into pairs of a section's name and its bytes."""
    found = []
    while raw:
        value, rest = decode(raw)
        name = next((name for name, code in SECTIONS.items() if code == value.descriptor), value.descriptor)
        found.append((name, raw[:len(raw) - len(rest)]))
        raw = rest
    return found


def bare(raw):
    """The part of a message that no broker may change: all but the header and the annotations."""
    return b"".join(part for name, part in sections(raw) if name not in list(SECTIONS)[:3])


def message(body=b"", annotations=None, **fields):
    """Encodes a message. Bytes become a data section, and any other body an amqp-value.

    The fields are those of `proton.Message`: `address` is `to`, `properties` are the application properties, and
    times are in seconds.
    """
    head = Message(annotations=annotations and symbol_keys(annotations), **fields).encode()
    return head + section("data" if isinstance(body, bytes) else "value", body)


class Ended(Exception):
    """The broker has ended the `scope`: "link", "session", "connection", or "socket" without a close frame."""

    def __init__(self, scope, error=None):
        self.scope = scope
        self.condition = error and str(error.name)
        self.description = error and error.description
        self.info = error and error.info
        super().__init__(scope, self.condition, self.description)

    @property
    def why(self):
        return self.scope, self.condition


def refused(action, *arguments, **options):
    """Calls the action, which must raise Ended, and returns that."""
    try:
        action(*arguments, **options)
    except Ended as ended:
        return ended
    raise AssertionError("the broker has not refused it")


class Stream:
    """The bytes of a connection. `tls` is an SSLContext, `websocket` a path, and `before` goes ahead of both."""

    def __init__(self, address, tls=None, websocket=None, before=b"", headers=None):
        self.websocket, self._input = None, b""
        if websocket:
            self.websocket = websocket_wire.WebSocket(
                address, f"GET {websocket}", {"Sec-WebSocket-Protocol": "amqp"} | (headers or {}), tls, before)
            assert self.websocket.status == 101
            self.socket = self.websocket.socket
            return
        self.socket = socket.create_connection(address, TIMEOUT)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.sendall(before)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="localhost")

    def close(self):
        (self.websocket or self.socket).close()

    def write(self, data):
        """A broken connection is left for read() to report, after the broker's last frames."""
        self.socket.settimeout(TIMEOUT)
        with contextlib.suppress(ConnectionError):
            (self.websocket or self.socket).sendall(data)

    def read(self, seconds):
        """Some bytes, b"" at the end, or None if nothing has come in time."""
        self.socket.settimeout(seconds)
        try:
            return self._read_websocket() if self.websocket else self.socket.recv(1 << 16)
        except TimeoutError:
            return None
        except ConnectionError:
            return b""

    # WebSocket.receive_frame() cannot continue after a timeout.
    def _read_websocket(self):
        while True:
            if len(self._input) >= 2:
                start = {126: 4, 127: 10}.get(self._input[1], 2)
                end = start + (int.from_bytes(self._input[2:start], "big") if start > 2 else self._input[1])
                if len(self._input) >= end:
                    opcode, payload, self._input = self._input[0] & 15, self._input[start:end], self._input[end:]
                    assert opcode in (websocket_wire.BINARY, websocket_wire.CLOSE)
                    return payload if opcode == websocket_wire.BINARY else b""
            if not (more := self.socket.recv(1 << 16)):
                return b""
            self._input += more


class _Endpoint:
    """A connection, session or link. `proton` is Proton's object, which has the broker's fields as `remote_*`."""
    scope = parent = client = proton = None

    def _end(self):
        if self.proton.state & Endpoint.REMOTE_CLOSED or self.proton in self.client.detached:
            return Ended(self.scope, self.proton.remote_condition)
        if self.parent:
            return self.parent._end()
        transport = self.client.transport
        return Ended("socket", transport.condition) if transport.capacity() < 0 else None

    def wait(self, condition):
        """Exchanges frames until the condition holds. Raises Ended if this endpoint ends first."""
        limit = time.monotonic() + TIMEOUT
        self.client.flush()
        while not (result := condition()):
            if ended := self._end():
                raise ended
            assert time.monotonic() < limit, f"no answer on the {self.scope}"
            self.client.pump()
        return result

    def idle(self, seconds):
        limit = time.monotonic() + seconds
        self.wait(lambda: time.monotonic() >= limit)

    def ended(self):
        """Waits until the broker ends this endpoint or one that contains it, and returns the Ended."""
        return self.wait(self._end)

    def close(self):
        """Returns the broker's answer as an Ended."""
        self.proton.close()
        return self.ended()


class Client(_Endpoint):
    """A connection. The user None logs in with ANONYMOUS. `idle_timeout` is in seconds; `stream` is for Stream.

    sender(), receiver() and manage() use a default session, which is replaced once the broker has ended it.
    """
    scope = "connection"

    def __init__(self, address, user="guest", password="guest", vhost=None, *, mechanism=None, hostname=None,
                 container=None, properties=None, capabilities=None, max_frame_size=None, idle_timeout=None, **stream):
        self.client, self.proton, self.transport = self, proton.Connection(), proton.Transport()
        self.detached, self._default, self._events = set(), None, proton.Collector()
        self.proton.collect(self._events)
        self.proton.container = self.container = container or str(uuid.uuid4())
        self.proton.hostname = f"vhost:{vhost}" if vhost else hostname or "localhost"
        self.proton.properties = properties and symbol_keys(properties)
        if capabilities:
            self.proton.desired_capabilities = symbol_array(capabilities)
        if user is not None and mechanism != "EXTERNAL":
            self.proton.user, self.proton.password = user, password
        sasl = self.transport.sasl()
        sasl.allowed_mechs(mechanism or ("ANONYMOUS" if user is None else "PLAIN"))
        sasl.allow_insecure_mechs = True
        if max_frame_size:
            self.transport.max_frame_size = max_frame_size
        self.transport.idle_timeout = idle_timeout or 0
        self.transport.bind(self.proton)
        self.stream = Stream(address, **stream)
        self.proton.open()
        try:
            # A refusal can follow the broker's open, so only a session proves the login.
            self._default = self.session()
        except BaseException:
            self.drop()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        if self.stream.socket.fileno() < 0:
            return None
        with contextlib.closing(self.stream):
            return super().close()

    def drop(self):
        """Closes the socket without a close frame."""
        self.stream.close()

    def flush(self):
        self.transport.tick(time.monotonic())
        while (size := self.transport.pending()) > 0:
            self.stream.write(self.transport.peek(size))
            self.transport.pop(size)

    def pump(self, seconds=0.05):
        """Reads once, and sends what Proton has to say."""
        data = self.stream.read(seconds)
        if data == b"":
            self.transport.close_tail()
        while data and (room := self.transport.capacity()) > 0:
            self.transport.push(data[:room])
            data = data[room:]
        while event := self._events.peek():
            if event.type == proton.Event.LINK_REMOTE_DETACH:
                self.detached.add(event.link)
            self._events.pop()
        self.flush()

    def session(self, capacity=None):
        """`capacity`, in bytes, gives an incoming window together with `max_frame_size`."""
        return Session(self, capacity)

    @property
    def default(self):
        if self._default._end():
            self._default.proton.close()
            self._default = self.session()
        return self._default

    def sync(self):
        """Returns when the broker has read all earlier frames. A queue on another loop may not have acted yet."""
        self.flush()
        self.session().close()

    def sender(self, address=None, **options):
        return self.default.sender(address, **options)

    def receiver(self, address=None, credit=0, **options):
        return self.default.receiver(address, credit, **options)

    def manage(self, method, path, body=None):
        return self.default.manage(method, path, body)


class Session(_Endpoint):
    scope = "session"

    def __init__(self, client, capacity):
        self.parent = self.client = client
        self.proton, self._management = client.proton.session(), None
        if capacity:
            self.proton.incoming_capacity = capacity
        self.proton.open()
        self.wait(lambda: self.proton.state & Endpoint.REMOTE_ACTIVE)

    def sender(self, address=None, **options):
        """See Link for the options."""
        return Sender(self, address, **options)

    def receiver(self, address=None, credit=0, **options):
        link = Receiver(self, address, **options)
        return link.flow(credit) if credit else link

    def manage(self, method, path, body=None):
        """A request to the management node. Returns the status as a number, and the body."""
        if not self._management:
            pair = {"name": f"management-{next(_numbers)}", "settled": True, "properties": {"paired": True}}
            self._management = self.sender("/management", **pair), self.receiver("/management", **pair)
        requests, replies = self._management
        request = Message(id=f"request-{next(_numbers)}", subject=method, address=path, reply_to="$me")
        replies.flow(1)
        requests.post(raw=request.encode() + section("value", body))
        reply = replies.receive().message
        assert reply.correlation_id == request.id
        return int(reply.subject), reply.body


class Link(_Endpoint):
    """Attaches, and raises Ended if the broker refuses.

    `settled` is True, False, or None for the mode "mixed". The options from `dynamic` to `filters` describe the
    terminus in the broker; `durable` is 0, 1 or 2. A filter that is not a Described gets its key as the descriptor.
    `prepare` is called with Proton's link before the attach.
    """
    scope = "link"
    EXPIRY = {"link-detach": Terminus.EXPIRE_WITH_LINK, "session-end": Terminus.EXPIRE_WITH_SESSION,
              "connection-close": Terminus.EXPIRE_WITH_CONNECTION, "never": Terminus.EXPIRE_NEVER}

    def __init__(self, session, address, *, name=None, settled=False, properties=None, max_message_size=0,
                 dynamic=False, durable=0, expiry="session-end", capabilities=(), copy=False, filters=None,
                 prepare=None):
        self.parent, self.client, self.name = session, session.client, name or f"link-{next(_numbers)}"
        sends = isinstance(self, Sender)
        self.proton = link = (session.proton.sender if sends else session.proton.receiver)(self.name)
        link.snd_settle_mode = {True: link.SND_SETTLED, False: link.SND_UNSETTLED, None: link.SND_MIXED}[settled]
        link.properties, link.max_message_size = properties and symbol_keys(properties), max_message_size
        terminus, self.remote = (link.target, link.remote_target) if sends else (link.source, link.remote_source)
        terminus.address, terminus.dynamic, terminus.durability = address, dynamic, int(durable)
        terminus.expiry_policy = self.EXPIRY[expiry]
        if capabilities:
            terminus.capabilities.put_object(symbol_array(capabilities))
        if copy:
            terminus.distribution_mode = Terminus.DIST_MODE_COPY
        if filters:
            terminus.filter.put_object({key: value if isinstance(value, Described) else Described(key, value)
                                        for key, value in symbol_keys(filters).items()})
        if prepare:
            prepare(link)
        link.open()
        try:
            # Proton does not tell a target without an address from the null target of a refusal.
            self.wait(lambda: self.remote.type != Terminus.UNSPECIFIED or link.credit > 0 or
                      sends and not (address or dynamic) and link.state & Endpoint.REMOTE_ACTIVE)
        except Ended:
            link.close()
            raise
        self.address, self.filters = self.remote.address, _value_of(self.remote.filter) or {}

    @property
    def credit(self):
        return self.proton.credit

    def detach(self):
        """Detaches without closing, as a durable subscriber does."""
        self.proton.detach()
        return self.ended()


class Sender(Link):
    def post(self, body=b"", *, raw=None, settled=False, **fields):
        """Waits for credit, and sends `raw` or else message(body, **fields). Returns a Sent."""
        self.wait(lambda: self.credit > 0)
        delivery = self.proton.delivery(str(next(_numbers)))
        self.proton.stream(message(body, **fields) if raw is None else raw)
        self.proton.advance()
        if settled or self.proton.snd_settle_mode == self.proton.SND_SETTLED:
            delivery.settle()
        self.client.flush()
        return Sent(self, delivery)

    def send(self, body=b"", **options):
        """Like post(), but waits for the outcome and returns it."""
        return self.post(body, **options).outcome()

    def send_all(self, bodies, **fields):
        """Every message must be accepted."""
        for sent in [self.post(body, **fields) for body in bodies]:
            assert sent.outcome() == ACCEPTED


class Sent:
    """A published message. After outcome(), `error` is the Condition of a rejection: name, description and info."""

    def __init__(self, link, delivery):
        self.link, self.proton, self.error, self._outcome = link, delivery, None, None

    @property
    def settled(self):
        return bool(self._outcome) or self.proton.settled

    def outcome(self):
        if not self._outcome:
            self.link.wait(lambda: self.settled)
            self._outcome = next(name for name, code in OUTCOMES.items() if code == self.proton.remote_state)
            self.error = self.proton.remote.condition
            self.proton.settle()
        return self._outcome


class Receiver(Link):
    _partial = b""

    def flow(self, credit):
        """Adds credit."""
        self.proton.flow(credit)
        self.client.flush()
        return self

    def poll(self):
        """The next message among the frames that have been read, or None."""
        if not (delivery := self.proton.current):
            return None
        if delivery.pending:
            self._partial += self.proton.recv(delivery.pending)
        if delivery.partial:
            return None
        raw, self._partial = self._partial, b""
        self.proton.advance()
        return Received(self, delivery, raw)

    def receive(self):
        return self.wait(self.poll)

    def take(self, count):
        return [self.receive() for _ in range(count)]

    def bodies(self, count):
        """Receives and accepts."""
        return [self.receive().accept().body for _ in range(count)]

    def drain(self, credit=0):
        """Adds credit, has the broker use up all of it, and returns the messages. It proves that no more are ready."""
        received = []

        def finished():
            received.extend(iter(self.poll, None))
            return self.credit <= 0

        self.proton.drain(credit)
        self.wait(finished)
        self.proton.drain_mode = False
        return received


class Received:
    """A delivery: its bytes in `raw`, and decoded in `message`. `settled` says whether it came settled."""

    def __init__(self, link, delivery, raw):
        self.link, self.proton, self.raw, self.settled = link, delivery, raw, delivery.settled
        self.message = Message()
        self.message.decode(raw)
        self.body, self.annotations = self.message.body, self.message.annotations or {}

    def settle(self, outcome=None):
        if outcome:
            self.proton.update(OUTCOMES[outcome])
        self.proton.settle()
        self.link.client.flush()
        return self

    def accept(self):
        return self.settle(ACCEPTED)

    def release(self):
        return self.settle(RELEASED)

    def reject(self, condition=None, description=None, info=None):
        if condition:
            self.proton.local.condition = Condition(condition, description, info and symbol_keys(info))
        return self.settle(REJECTED)

    def modify(self, failed=False, undeliverable=False, annotations=None):
        state = self.proton.local
        state.failed, state.undeliverable = failed, undeliverable
        state.annotations = annotations and symbol_keys(annotations)
        return self.settle(MODIFIED)


# The descriptor and the fields of each composite type. A letter after a field names its type in _TYPES.
_TYPES = {"B": ubyte, "H": ushort, "I": uint, "L": ulong, "s": symbol, "a": symbol_array, "m": symbol_keys}
_EXTENSIONS = "offered_capabilities:a desired_capabilities:a properties:m"
_TERMINUS = "address durable:I expiry_policy:s timeout:I dynamic dynamic_node_properties:m"
_COMPOSITES = {
    "open": (0x10, "container_id hostname max_frame_size:I channel_max:H idle_time_out:I outgoing_locales:a "
                   f"incoming_locales:a {_EXTENSIONS}"),
    "begin": (0x11, "remote_channel:H next_outgoing_id:I incoming_window:I outgoing_window:I handle_max:I "
                    f"{_EXTENSIONS}"),
    "attach": (0x12, "name handle:I role snd_settle_mode:B rcv_settle_mode:B source target unsettled "
                     f"incomplete_unsettled initial_delivery_count:I max_message_size:L {_EXTENSIONS}"),
    "flow": (0x13, "next_incoming_id:I incoming_window:I next_outgoing_id:I outgoing_window:I handle:I "
                   "delivery_count:I link_credit:I available:I drain echo properties:m"),
    "transfer": (0x14, "handle:I delivery_id:I delivery_tag message_format:I settled more rcv_settle_mode:B state "
                       "resume aborted batchable"),
    "disposition": (0x15, "role first:I last:I settled state batchable"),
    "detach": (0x16, "handle:I closed error"),
    "end": (0x17, "error"),
    "close": (0x18, "error"),
    "error": (0x1d, "condition:s description info:m"),
    "received": (0x23, "section_number:I section_offset:L"),
    "accepted": (0x24, ""),
    "rejected": (0x25, "error"),
    "released": (0x26, ""),
    "modified": (0x27, "delivery_failed undeliverable_here message_annotations:m"),
    "source": (0x28, f"{_TERMINUS} distribution_mode:s filter:m default_outcome outcomes:a capabilities:a"),
    "target": (0x29, f"{_TERMINUS} capabilities:a"),
    "coordinator": (0x30, "capabilities:a"),
    "declare": (0x31, "global_id"),
    "discharge": (0x32, "txn_id fail"),
    "declared": (0x33, "txn_id"),
    "transactional_state": (0x34, "txn_id outcome"),
    "sasl_mechanisms": (0x40, "mechanisms:a"),
    "sasl_init": (0x41, "mechanism:s initial_response hostname"),
    "sasl_challenge": (0x42, "challenge"),
    "sasl_response": (0x43, "response"),
    "sasl_outcome": (0x44, "code:B additional_data"),
}


def composite(kind, /, **fields):
    """A performative, terminus, outcome or error. Plain Python values get the type that the standard asks for."""
    code, layout = _COMPOSITES[kind]
    values = []
    for name, _, letter in (field.partition(":") for field in layout.split()):
        value = fields.pop(name, None)
        values.append(_TYPES[letter](value) if letter and type(value) in (int, str, list, dict) else value)
    assert not fields, f"{kind} has no such fields"
    while values and values[-1] is None:
        values.pop()
    return Described(ulong(code), values)


def frame(body=b"", channel=0, sasl=False):
    return struct.pack(">IBBH", 8 + len(body), 2, sasl, channel) + body


class Fields:
    """A decoded composite: its `kind`, and its fields as attributes. A frame also has `channel`, `payload`, `size`."""

    def __init__(self, kind, **fields):
        vars(self).update(kind=kind, **fields)

    def __repr__(self):
        return repr({name: value for name, value in vars(self).items() if value is not None})


def _named(value):
    if isinstance(value, Array):
        return list(value.elements)
    for kind, (code, layout) in _COMPOSITES.items():
        if isinstance(value, Described) and value.descriptor == code:
            names = [field.partition(":")[0] for field in layout.split()]
            return Fields(kind, **dict(itertools.zip_longest(names, map(_named, value.value))))
    return value


class RawClient:
    """Sends nothing by itself. Its only state is the count of transfers, from which it fills in flows and IDs."""
    WINDOW = 100_000

    def __init__(self, address, **stream):
        self.stream, self._input = Stream(address, **stream), b""
        self.skipped, self._sessions = deque(), {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.stream.close()

    def write(self, data):
        self.stream.write(data)
        return self

    def read_bytes(self, count):
        while len(self._input) < count:
            more = self.stream.read(TIMEOUT)
            assert more is not None, "no answer on the socket"
            if not more:
                raise Ended("socket")
            self._input += more
        data, self._input = self._input[:count], self._input[count:]
        return data

    def rest(self):
        """All bytes until the broker closes the socket."""
        refused(self.read_bytes, 1 << 40)
        return self.read_bytes(len(self._input))

    def send(self, kind, /, channel=0, payload=b"", **fields):
        if kind == "transfer" and channel in self._sessions:
            self._sessions[channel].sent += 1
        return self.write(frame(encode(composite(kind, **fields)) + payload, channel, kind.startswith("sasl")))

    def read(self):
        """The next frame from the socket. A heartbeat has the kind "empty"."""
        size, offset, _, channel = struct.unpack(">IBBH", self.read_bytes(8))
        body = self.read_bytes(size - 8)[4 * offset - 8:]
        value, payload = decode(body) if body else (Fields("empty"), b"")
        result = _named(value)
        result.channel, result.payload, result.size = channel, payload, size
        for session in self._sessions.values():
            session.received += result.kind == "transfer" and session.remote == channel
        return result

    def expect(self, kind):
        """The next frame of this kind. Flows, transfers and dispositions before it wait in `skipped` for their turn."""
        if found := next((earlier for earlier in self.skipped if earlier.kind == kind), None):
            self.skipped.remove(found)
            return found
        while (found := self.read()).kind != kind:
            assert found.kind in ("empty", "flow", "transfer", "disposition"), f"{found} instead of {kind}"
            self.skipped.append(found)
        return found

    def ended(self):
        """Reads up to the next detach, end or close, or to the end of the socket, and returns an Ended."""
        scopes = {"detach": "link", "end": "session", "close": "connection"}
        try:
            while (found := self.read()).kind not in scopes:
                self.skipped.append(found)
        except Ended as ended:
            return ended
        error = found.error
        return Ended(scopes[found.kind], error and Condition(error.condition, error.description, error.info))

    def sasl(self, mechanism="PLAIN", response=b"\0guest\0guest"):
        """Returns the code of the outcome, and keeps the broker's offer in `mechanisms`."""
        assert self.write(SASL_HEADER).read_bytes(8) == SASL_HEADER
        self.mechanisms = self.expect("sasl_mechanisms").mechanisms
        return self.send("sasl_init", mechanism=mechanism, initial_response=response).expect("sasl_outcome").code

    def login(self, user="guest", password="guest"):
        """Goes as far as the exchange of the second headers."""
        assert self.sasl(response=f"\0{user}\0{password}".encode()) == 0
        assert self.write(AMQP_HEADER).read_bytes(8) == AMQP_HEADER
        return self

    def open(self, **fields):
        return self.send("open", **{"container_id": str(uuid.uuid4())} | fields).expect("open")

    def begin(self, channel=0, **fields):
        fields = {"next_outgoing_id": 0, "incoming_window": self.WINDOW, "outgoing_window": self.WINDOW} | fields
        answer = self.send("begin", channel, **fields).expect("begin")
        first = fields["next_outgoing_id"]
        self._sessions[channel] = Fields("session", remote=answer.channel, received=answer.next_outgoing_id,
                                         sent=first, delivery_ids=itertools.count(first))
        return answer

    def connect(self, user="guest", password="guest", **fields):
        """Logs in, opens with these fields, and begins channel 0. The answers are in `opened` and `begun`."""
        self.opened = self.login(user, password).open(**fields)
        self.begun = self.begin()
        return self

    def _attach(self, handle, channel, fields):
        usual = {"name": f"link-{next(_numbers)}", "source": composite("source"), "target": composite("target")}
        return self.send("attach", channel, handle=handle, **usual | fields).expect("attach")

    def attach_sender(self, address, handle=0, channel=0, **fields):
        """Returns the broker's attach. Its flow with the first credit is still to be read."""
        target = composite("target", address=address)
        return self._attach(handle, channel, {"role": False, "target": target, "initial_delivery_count": 0} | fields)

    def attach_receiver(self, address, handle=0, channel=0, **fields):
        source = composite("source", address=address)
        return self._attach(handle, channel, {"role": True, "source": source, "snd_settle_mode": 0} | fields)

    def flow(self, channel=0, **fields):
        """Fills in the fields of the session."""
        session = self._sessions[channel]
        usual = {"next_incoming_id": session.received % 2**32, "next_outgoing_id": session.sent % 2**32,
                 "incoming_window": self.WINDOW, "outgoing_window": self.WINDOW}
        return self.send("flow", channel, **usual | fields)

    def transfer(self, payload, handle=0, channel=0, **fields):
        """Begins a delivery, and returns its ID. Further frames go with send("transfer", ...)."""
        number = next(self._sessions[channel].delivery_ids) % 2**32
        fields = {"delivery_id": number, "delivery_tag": b"%d" % number, "message_format": 0} | fields
        self.send("transfer", channel, payload, handle=handle, **fields)
        return fields["delivery_id"]

    def settle(self, first, last=None, outcome=ACCEPTED, channel=0, **fields):
        """The fields are those of the outcome."""
        state = outcome and composite(outcome, **fields)
        return self.send("disposition", channel, role=True, first=first, last=last, settled=True, state=state)
