"""A member tries to get more than the list gives it. The broker runs with --config closed_list.yaml."""
import json

from common import connect, take_all, tell
from pika.exceptions import ChannelClosedByBroker

try:
    connect("member", "member").queue_bind("member.inbox", "offers", arguments={"x-rule": "TRUE"})
except ChannelClosedByBroker as refusal:
    print("queue.bind:", refusal.reply_code)

member, owner = connect("member", "member"), connect("owner", "owner")
tell(member, "offers.control", op="subscribe", queue="member.inbox", rule="TRUE")
print("control message:", next(owner.consume("refused", auto_ack=True))[1].headers["x-control-reason"])

for tier in ("basic", "gold"):
    owner.basic_publish("offers", "", json.dumps({"tier": tier}))
print("the member gets:", *take_all(member, "member.inbox"))
