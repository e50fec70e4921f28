"""What publishers and consumers know about every message, and what a broker's answers must therefore be.

A key names a message (see payload.py). A copy is a message in one of the queues it was routed to. Threads report
what they do before they do it, and what the broker answered after it came:

    sending -> confirmed | refused                       the message
    opening -> sending (commit sent) | undone            the message, in a transaction
    delivered -> acking | rejecting | requeueing         the copy
    answered                                             the copy's acknowledgement is settled

One publisher's messages are reported by one thread, and so are the copies that a consumer holds.
After a crash: crashed(), then every queue is drained (delivered with drain=True), then judge().
"""
import threading
import time
from collections import Counter, defaultdict
from dataclasses import dataclass, field

import payload

# Of a message.
OPEN, SENT, CONFIRMED, REFUSED, UNDONE = range(5)

# Of a copy.
DELIVERED = 1       # a client has seen it
REQUEUED = 2        # was given back: its place in the queue is no longer certain
HELD = 4            # a client has it and has not settled it
ACKED = 8           # an ack was sent
REJECTED = 16       # sent to the dead letters
GONE = 32           # ack or reject was sent since the broker started
SETTLED = 64        # the broker answered after the ack: it must not come back
FOUND = 128         # seen in this drain

KINDS = ("lost", "duplicated", "reordered", "corrupt", "ghost", "resurrected", "unflagged", "half fan-outs",
         "split commits", "definitions", "errors")
DETAILS_MAX = 20
DETAILS_OF_KIND_MAX = 6


class Violations:
    """Counts by kind, and what the first ones were."""

    def __init__(self):
        self.counts = Counter()
        self.shown = Counter()
        self.details = []
        self.lock = threading.Lock()

    def add(self, kind, text, count=1):
        assert kind in KINDS, kind
        with self.lock:
            self.shown[kind] += 1
            self.counts[kind] += count
            if self.shown[kind] <= DETAILS_OF_KIND_MAX and len(self.details) < DETAILS_MAX:
                self.details.append(f"{kind}: {text}")

    def __bool__(self):
        return bool(self.counts)


@dataclass
class Queue:
    """What a queue does with messages.

    `dead`: the queue its dead letters go to. `expires`: they may go there without a reject. `drops`: a confirmed
    message may be missing. `priorities`: priority is the message's number modulo this. `unordered`: they come in
    another order than they were published. `shared`: it has several consumers at a time.
    """
    name: str
    dead: str | None = None
    expires: bool = False
    drops: bool = False
    priorities: int = 0
    unordered: bool = False
    shared: bool = False
    sources: list = field(default_factory=list)     # queues whose dead letters come here
    flags: dict = field(default_factory=dict)       # of copies, by key
    confirmed: set = field(default_factory=set)     # keys to look for

    def lane(self, key):
        """Messages of one lane come in the order of their publishing."""
        return key >> 32, (key & 0xFFFFFFFF) % self.priorities if self.priorities else 0


@dataclass(eq=False)
class Commit:
    source: str
    acked: list
    routes: dict                                    # of its messages, by key
    returned: set = field(default_factory=set)      # those of `acked` that were delivered again


class Ledger:
    def __init__(self, queues, drops_clients=False):
        """`drops_clients`: any connection may end while others go on, as when a follower misses its leader."""
        self.drops_clients = drops_clients
        self.queues = {queue.name: queue for queue in queues}
        for queue in queues:
            if queue.dead:
                self.queues[queue.dead].sources.append(queue)
        self.violations = Violations()
        self.status = {}
        self.routes = {}
        self.facts = Counter()          # of the present round
        self.settles = []               # (when, queue, keys, certain) of the present round
        self.settled_at = {}            # (queue, key) -> when
        self.confirmed_at = {}          # key -> when
        self.commits = []               # without an answer
        self.crashed_at = 0.0
        self.ending = False             # consumers go one after the other: what one held may come to the next
        self._publishers = 0
        self._lock = threading.Lock()

    def new_publisher(self):
        """The first key of a publisher; the others follow it."""
        with self._lock:
            self._publishers += 1
            return self._publishers << 32

    # Publishing.

    def opening(self, key, route):
        self.status[key], self.routes[key] = OPEN, route

    def sending(self, key, route):
        self.status[key], self.routes[key] = SENT, route

    def undone(self, keys):
        for key in keys:
            self.status[key] = UNDONE

    def committing(self, source, acked, routes):
        """A commit is being sent. Pass the result to committed() when it is answered."""
        for key, route in routes.items():
            self.sending(key, route)
        self.acking(source, acked)
        commit = Commit(source, acked, routes)
        self.commits.append(commit)
        return commit

    def committed(self, commit):
        self.commits.remove(commit)
        self.confirmed(list(commit.routes))
        self.answered(commit.source, commit.acked, time.monotonic(), certain=True)

    def confirmed(self, keys):
        now = time.monotonic()
        for key in keys:
            self.status[key] = CONFIRMED
            self.confirmed_at[key] = now
            for name in self.routes[key]:
                self.queues[name].confirmed.add(key)
        with self._lock:
            self.facts["confirmed"] += len(keys)

    def refused(self, keys):
        for key in keys:
            self.status[key] = REFUSED
        with self._lock:
            self.facts["refused"] += len(keys)

    # Consuming. `order` is a dict of the subscription: the last number of each lane.

    def delivered(self, name, body, redelivered, order, drain=False):
        """Check one delivery; returns its key, or None when there is nothing to settle in the ledger."""
        queue, add = self.queues[name], self.violations.add
        key = payload.read_key(body)
        if key is None:
            add("corrupt", f"a body of {len(body)} octets from {name} begins {body[:24].hex()}")
            return None
        text = f"message {payload.name_of(key)} in {name}"
        if not self._belongs(queue, key):
            add("ghost", f"{text}: {self._why_ghost(key)}")
            return key
        flags = queue.flags.get(key, 0)
        if flags & ACKED:
            for commit in list(self.commits):
                if commit.source == name and key in commit.acked:
                    commit.returned.add(key)
        passed_on = self.drops_clients and queue.shared and flags & (HELD | GONE) and not flags & SETTLED
        if (self.ending or passed_on) and not drain:
            # The consumer that went may read the first delivery after the next one has acknowledged the second.
            undone = ACKED | GONE if redelivered else 0
            queue.flags[key] = flags & ~undone | DELIVERED | REQUEUED | HELD
            return key
        again = flags & (HELD | GONE | FOUND | SETTLED)
        if flags & SETTLED and not flags & FOUND:
            self._twice(queue, text, "resurrected", f"was settled{self._before(self.settled_at.get((name, key)))}")
        elif again:
            self._twice(queue, text, "duplicated", "came again without having been given back")
        elif flags & DELIVERED and not redelivered:
            add("unflagged", f"{text} was delivered before and comes with redelivered=0")
        if not again and not flags & REQUEUED and (drain or not redelivered) and self._in_order(queue):
            lane, number = queue.lane(key), key & 0xFFFFFFFF
            last = order.get(lane, 0)
            if number < last:
                add("reordered", f"{text} came after number {last}")
            order[lane] = max(last, number)
        queue.flags[key] = flags & ~(ACKED | GONE) | DELIVERED | HELD | (FOUND if drain else 0)
        return key

    def _belongs(self, queue, key):
        if self.status.get(key, OPEN) in (OPEN, UNDONE):
            return False
        if queue.name in self.routes[key]:
            return True
        for source in queue.sources:
            if source.name in self.routes[key]:
                return source.expires or bool(source.flags.get(key, 0) & REJECTED)
        return False

    def _why_ghost(self, key):
        status = self.status.get(key)
        if status is None:
            return "was never sent"
        if status in (OPEN, UNDONE):
            return "its transaction was not committed"
        return f"belongs to {', '.join(self.routes[key])}"

    def _twice(self, queue, text, kind, why):
        # A crash between the two halves of dead-lettering may leave both.
        if queue.sources:
            with self._lock:
                self.facts["dead twice"] += 1
        else:
            self.violations.add(kind, f"{text} {why}")

    def _before(self, when):
        """A moment told by its distance from the last crash."""
        if when is None:
            return ""
        distance = (self.crashed_at - when) * 1000
        return f" {abs(distance):.0f} ms {'before' if distance >= 0 else 'after'} the crash"

    @staticmethod
    def _in_order(queue):
        return not queue.unordered and all(source.expires for source in queue.sources)

    def acking(self, name, keys):
        self._change(name, keys, HELD, ACKED | GONE)

    def rejecting(self, name, keys):
        self._change(name, keys, HELD, REJECTED | GONE)

    def requeueing(self, name, keys):
        self._change(name, keys, HELD | FOUND, REQUEUED)

    def _change(self, name, keys, clear, add):
        flags = self.queues[name].flags
        for key in keys:
            if key is not None:
                flags[key] = flags.get(key, 0) & ~clear | add

    def answered(self, name, keys, when, certain=False):
        """The broker answered at `when`, after the ack of these; `certain`: with tx.commit-ok."""
        with self._lock:
            self.settles.append((when, name, keys, certain))
            self.facts["settled"] += len(keys)

    def emptying(self, name):
        """A purge or delete is being sent: all that the queue has may be gone from now on."""
        queue = self.queues[name]
        keys = list(queue.confirmed)
        self.acking(name, keys)
        queue.confirmed.clear()
        return keys

    # After a crash.

    def crashed(self, when, cut=None, grace=0.05):
        """The broker is gone. `cut`: when its power was cut; plain acks answered less than `grace` s before may be undone."""
        self.ending = False
        self.crashed_at = when
        for queue in self.queues.values():
            for key, flags in queue.flags.items():
                if flags & (HELD | GONE | FOUND):
                    queue.flags[key] = flags & ~(HELD | GONE | FOUND)
        for when, name, keys, certain in self.settles:
            if cut is None or certain or when <= cut - grace:
                self._change(name, keys, 0, SETTLED)
                self.settled_at.update(((name, key), when) for key in keys)
        self.settles = []

    def judge(self, names):
        """These queues have been drained to the last message, and with each its dead letters."""
        names = set(names)
        self._judge_fan_outs(names)
        self._judge_commits(names)
        for name in names:
            queue = self.queues[name]
            if queue.drops:
                queue.confirmed.clear()
                continue
            for key in sorted(queue.confirmed):
                if not self._accounted(queue, key):
                    self.violations.add("lost", f"confirmed message {payload.name_of(key)} of {name}"
                                                f"{self._history(queue, key)}")
            queue.confirmed.clear()

    def _accounted(self, queue, key):
        if queue.flags.get(key, 0) & (FOUND | ACKED):
            return True
        dead = self.queues[queue.dead].flags.get(key, 0) if queue.dead else 0
        return bool(dead & (FOUND | ACKED))

    def _history(self, queue, key):
        flags = queue.flags.get(key, 0)
        words = {DELIVERED: "delivered", REQUEUED: "requeued", REJECTED: "rejected"}
        return f", confirmed{self._before(self.confirmed_at.get(key))}" + \
            "".join(f", {word} earlier" for bit, word in words.items() if flags & bit)

    def _judge_fan_outs(self, names):
        """An unconfirmed message found in one of its queues is in all of them that have not settled it."""
        suspects = defaultdict(set)
        for name in names:
            for key, flags in self.queues[name].flags.items():
                if flags & FOUND and len(self.routes.get(key, ())) > 1 and self.status[key] != CONFIRMED:
                    suspects[key].add(name)
        for key, found in sorted(suspects.items()):
            missing = [name for name in self.routes[key] if name in names and name not in found
                       and not self._accounted(self.queues[name], key)]
            if missing:
                self.violations.add("half fan-outs", f"message {payload.name_of(key)} is in {', '.join(sorted(found))} "
                                                     f"but not in {', '.join(missing)}")

    def _judge_commits(self, names):
        """A commit without an answer has taken effect completely or not at all."""
        for commit in list(self.commits):
            is_published = any(key in self.queues[name].flags for key, route in commit.routes.items() for name in route)
            is_acked = commit.source in names and commit.returned != set(commit.acked)
            if commit.returned and (is_published or is_acked):
                self.commits.remove(commit)
                self.violations.add("split commits", f"message {payload.name_of(min(commit.returned))} is back in "
                                                     f"{commit.source}, but other parts of its commit have held")
            elif is_published or is_acked:
                self.confirmed([key for key in commit.routes if self.status[key] == SENT])

    def take_facts(self):
        facts, self.facts = self.facts, Counter()
        return facts
