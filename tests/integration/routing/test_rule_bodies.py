"""Rules read bodies as producers send them, and a body that they cannot read is a loss."""
import gzip
import io
import random
import struct
import zipfile
import zlib

import pytest
from management import QUICK_HASHES, Api, eventually

TEXT = '{"n": -500, "name": "Zoë", "list": [1.5, null]}'
RULE = {"x-rule": "body.n = -500 AND body.name = 'Zoë' AND 1.5 IN body.list"}


def zipped(text):
    with zipfile.ZipFile(data := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("amqp", text)
    return data.getvalue()


FORMS = {
    "spring": (gzip.compress(TEXT.encode()), {"content_encoding": "gzip, UTF-8"}),
    "older spring": (zlib.compress(TEXT.encode("utf-16-be")), {"content_encoding": "deflate:UTF-16"}),
    "zip": (zipped(TEXT), {"content_encoding": "zip, UTF-8"}),
    "celery": (zlib.compress(TEXT.encode()), {"headers": {"compression": "application/x-gzip"}}),
    "nul": (TEXT.encode() + b"\0\0", {}),
    "latin": (TEXT.encode("latin-1"), {"content_type": 'application/json; charset="ISO-8859-1"'}),
    "byte order mark": (TEXT.encode("utf-16"), {}),
    "wrong labels": (TEXT.encode(), {"content_type": "application/cbor", "content_encoding": "gzip, UTF-16"}),
    "msgpack": (b"\x84\x01\xc4\x01\xff\xa1n\xd1\xfe\x0c\xa4name\xa4Zo\xc3\xab\xa4list\x92\xca\x3f\xc0\0\0\xc0",
                {"content_type": "application/x-msgpack", "content_encoding": "binary"}),
    "cbor decimal": (b"\xa3an\x39\x01\xf3dnamedZo\xc3\xabdlist\x81\xc4\x82\x20\x0f",
                     {"content_type": "application/cbor"}),
    "cbor": (b"\xd9\xd9\xf7\xbfan\x39\x01\xf3dname\x7fbZob\xc3\xab\xffdlist\x82\xf9\x3e\0\xf6\xff",
             {"content_type": "application/senml+cbor"}),
}


@pytest.mark.parametrize("form", FORMS)
def test_routers_bindings_and_consumers_read_the_same_forms(channel, name, form):
    body, properties = FORMS[form]
    router = channel.exchange(name("r"), "x-router", arguments={"x-decompress": True})
    fanout = channel.exchange(name("f"), "fanout")
    channel.bind_exchange(fanout, router, arguments=RULE)
    channel.bind(channel.queue(fanout), fanout, arguments=RULE)
    channel.consume(fanout, arguments=RULE)
    channel.publish(router, "", body, **properties)
    assert channel.delivery().body == body


@pytest.mark.parametrize("charset", [
    "Shift_JIS", "sjis", "shiftjis", "MS_Kanji", "csShiftJIS", "cp932", "shift_jisx0213",
    "shift_jis_2004", "johab", "cp1361", "euc-jp", "iso-2022-jp", "big5", "gbk"])
def test_escapes_work_in_east_asian_charsets(channel, name, charset):
    exchange = channel.exchange(name("e"), "fanout")
    # In Shift_JIS, the second character ends with the byte of a backslash.
    channel.bind(channel.queue(exchange), exchange, arguments={"x-rule": "body.text = '日表\"~\\é'"})
    body = b'{"text": "' + "日表".encode(charset) + rb'\"~\\\u00e9"}'
    channel.publish(exchange, "", body, content_type=f"application/json; charset={charset}")
    assert [it.body for it in channel.empty(exchange)] == [body]


def test_unpack_agrees_with_pythons_struct(channel, name):
    exchange, draw = channel.exchange(name("e"), "direct"), random.Random(1)
    queue = channel.queue(exchange)
    for form in [order + letter for order in ("<", ">", "!", "=", "") for letter in "bBhHiIlLqQefd?"]:
        body = bytes(draw.randrange(256) & 0xBF for _ in range(11))
        value = struct.unpack_from(form, body, 3)[0]
        channel.bind(queue, exchange, form, {"x-rule": f"UNPACK(body, 3, '{form}') = {value}"})
        for sent in (body[:2 + struct.calcsize(form)], body):
            channel.publish(exchange, form, sent)
        assert [it.body for it in channel.empty(queue)] == [body], form


def test_an_unreadable_body_is_listed_and_kept(start_daemon, connect):
    api = Api(start_daemon(QUICK_HASHES + "discarded: {max_bytes: 10MiB}\n"))
    channel = connect(api.daemon.address).channel()
    router = channel.exchange("r", "x-router", arguments={"x-max-examined-body": 100})
    channel.bind(channel.queue("q"), router, arguments=RULE)
    channel.bind("q", "amq.topic", "#", RULE)
    channel.queue("dying", arguments={"x-message-ttl": 0, "x-dead-letter-exchange": router})
    for filtered in (b"{}", b"", b"21.5"):
        channel.publish(router, "", filtered)
        channel.publish("amq.topic", "", filtered)
    channel.publish(router, "", TEXT.encode() + b" " * 100)
    channel.publish(router, "", FORMS["spring"][0], **FORMS["spring"][1])
    channel.publish("amq.topic", "", b"<order/>")
    channel.publish("", "dying", b'{"n" 1}')
    eventually(lambda: sum(it["lost"] for it in api("GET", "attention") if it["loss"]) == 4)
    findings = str(api("GET", "attention"))
    assert all(cause in findings for cause in ("x-max-examined-body", "x-decompress", "as JSON"))
    eventually(lambda: api("GET", "queues/%2F/leveret.discarded")["messages"] == 4)
