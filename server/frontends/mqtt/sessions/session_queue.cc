#include "server/frontends/mqtt/sessions/session_queue.h"

#include <algorithm>
#include <utility>

#include "queue/store/open_record.h"
#include "server/core/clients/questions.h"
#include "server/core/control/queues/queue_deletion.h"
#include "server/core/durability/turn_journal.h"

namespace leveret::server::mqtt {

void open_session(Connection& connection, const SessionTerms& terms, Callback<SessionQueues> then) {
  const auto question = [terms](Control& control, const Reply<SessionQueues>& reply) {
    open_session(control, terms, reply);
  };
  ask_control<SessionQueues>(connection, question, std::move(then));
}

void change_session(Connection& connection, SessionChange change, Callback<SessionQueues> then) {
  change.vhost = connection.client().vhost_name();
  change.client_id = connection.client().client_id();
  change.connection = connection.id();
  auto question = [change = std::move(change)](Control& control, const auto& reply) {
    change_session(control, change, reply);
  };
  ask_control<SessionQueues>(connection, std::move(question), std::move(then));
}

void set_session_expiry(const Connection& connection, std::uint32_t expiry_s) {
  const ClientContext& client = connection.client();
  const SessionTerms terms{
      .vhost = client.vhost_name(), .client_id = client.client_id(), .expiry_s = expiry_s};
  send_to_control(connection.loop(), [terms](Control& control) {
    set_session_expiry(control, terms, [](Loop&, Done) {});
  });
}

void unregister_connection(const Connection& connection) {
  send_to_control(connection.loop(), [id = connection.id()](Control& control) {
    close_connection(control, id, [](Loop&, Done) {});
  });
}

void when_session_stored(const Connection& connection, std::function<void()> then) {
  Loop& loop = connection.loop();
  store_of(loop).when_durable([&loop, id = connection.id(), then = std::move(then)](bool durable) {
    const Connection* same = connections_of(loop).find(id);
    if (durable && same != nullptr && same->is_open()) then();
  });
}

SessionQueue::SessionQueue(Loop& loop, const QueueId& id)
    : loop_(&loop), host_(queues_of(loop).find(id)) {}

bool SessionQueue::has_ready(MessageSeq seq) const {
  const queue::MessageQueue& core = host_->core();
  for (std::size_t level = 0; level < core.levels(); ++level) {
    if (core.pages().locate(level, seq.value).seq == seq.value) return true;
  }
  return false;
}

std::vector<queue::Entry> SessionQueue::ready_after(MessageSeq seq) const {
  queue::Cursor cursor;
  cursor.after = seq;
  return host_->core().view().look(&cursor, last_seq().value - seq.value).entries;
}

bool SessionQueue::append(const queue::MessageRef& message) const {
  const queue::store::OpenRecord record(store_of(*loop_), message);
  return host_->publish(message);
}

bool SessionQueue::move_in(const queue::MessageRef& copy, const QueueId& from, MessageSeq seq,
                           std::uint64_t store_key) const {
  queue::store::QueueStore& store = store_of(*loop_);
  queue::store::OpenRecord record(store, copy);
  if (!host_->publish(copy)) return false;
  if (store_key != 0) {
    queue::Effect gone;
    gone.seq = seq;
    store.settle_with_record(store_key, gone);
  }
  record.close();
  // The other queue writes a settlement of its own, which must not be durable before the copy.
  store.when_durable([loop = loop_, from, seq](bool durable) {
    if (durable) loop->send(from.loop, SettleMail{SettleKind::kAck, from, {seq}});
  });
  return true;
}

ConsumerId SessionQueue::consume(ConnectionId connection, Receiver* receiver) const {
  Consumer consumer;
  consumer.to = {connection, loop_->index(), {}, 0};
  return host_->consume(consumer, receiver, 0).id;
}

}  // namespace leveret::server::mqtt
