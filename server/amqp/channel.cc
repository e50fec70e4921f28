#include "server/amqp/channel.h"

#include <algorithm>
#include <array>
#include <set>
#include <spdlog/spdlog.h>
#include <utility>

#include "config/refusals.h"
#include "protocol/frame_encoder.h"
#include "protocol/methods.h"
#include "server/amqp/ack_timeouts.h"
#include "server/amqp/direct_reply.h"
#include "server/amqp/message_frames.h"
#include "server/amqp/methods/dispatch.h"
#include "server/amqp/methods/reply.h"
#include "server/amqp/names.h"
#include "server/amqp/session.h"
#include "server/queues/dead_letter.h"

namespace leveret::server {
namespace {

// After this long a client has noted what it has published.
constexpr std::chrono::microseconds kPublishNoted{250};

}  // namespace

using protocol::AmqpError;

Channel::Channel(Session& session, ChannelId id, std::uint32_t generation)
    : session_(session), id_(id), generation_(generation) {}

Channel::~Channel() = default;

ChannelAddress Channel::address() const {
  return {session_.id(), session_.loop().index(), id_, generation_};
}

void Channel::on_method(std::uint16_t class_id, std::uint16_t method_id, std::string_view args) {
  class_id_ = class_id;
  method_id_ = method_id;
  dispatch_method(*this, class_id, method_id, args);
}

void Channel::fail(AmqpError error) {
  if (error.class_id == 0 && error.method_id == 0) {
    error.class_id = class_id_;
    error.method_id = method_id_;
  }
  session_fail(std::move(error));
}

void Channel::session_fail(AmqpError error) {
  session_.fail(id_, std::move(error));
}

std::optional<std::string> Channel::resolve_queue_name(std::string_view name) {
  if (!name.empty()) return strip_line_ends(name);
  if (!last_queue_.empty()) return last_queue_;
  fail(protocol::make_error(protocol::ReplyCode::kNotFound, "no previously declared queue"));
  return std::nullopt;
}

Consumer* Channel::find_consumer(std::string_view tag) {
  const auto at = consumers_by_tag_.find(tag);
  return at == consumers_by_tag_.end() ? nullptr : at->second;
}

Consumer& Channel::add_consumer(std::string tag, const QueueId& queue, bool no_ack) {
  auto consumer = std::make_unique<Consumer>();
  consumer->channel = this;
  consumer->key = ++last_consumer_key_;
  consumer->tag = std::move(tag);
  consumer->queue = queue;
  consumer->no_ack = no_ack;
  Consumer& added = *consumer;
  consumers_by_tag_.emplace(added.tag, &added);
  consumers_.emplace(added.key, std::move(consumer));
  return added;
}

void Channel::remove_consumer(ConsumerKey key) {
  if (ack_timeouts_) ack_timeouts_->consumer_gone(key);
  const auto at = consumers_.find(key);
  if (at == consumers_.end()) return;
  consumers_by_tag_.erase(at->second->tag);
  consumers_.erase(at);
}

void Channel::consumer_started(ConsumerKey key, ConsumerId id, const std::string& queue,
                               std::int64_t queue_ack_timeout_ms) {
  const auto at = consumers_.find(key);
  if (at == consumers_.end()) return;
  Consumer& consumer = *at->second;
  consumer.id = id;
  set_ack_timeout(consumer, queue, consumer.own_ack_timeout_ms.value_or(queue_ack_timeout_ms));
  // It begins on a channel that is at its global prefetch.
  if (global_paused_) hold_back(consumer, true);
}

std::string Channel::new_consumer_tag() {
  return random_name("amq.ctag-");
}

bool Channel::deliver(Consumer& consumer, const QueueId& queue, queue::Effect& effect) {
  const std::uint64_t tag = ++last_delivery_tag_;
  const std::size_t size_before = session_.output().size();
  write_delivery(consumer, effect.message, tag, effect.redelivered);
  if (effect.appended) session_.note_reliance();
  if (!effect.no_ack) {
    last_served_ = consumer.key;
    unacked_.add({tag, queue, effect.seq, consumer.key, 0, false});
    ++consumer_unacked_;
    if (consumer.ack_timeout_ms != 0) watch_acks();
    if (global_prefetch_ != 0) update_global_pause();
  }
  session_.note_delivery(size_before);
  if (!session_.output_full()) return true;
  session_.remember_paused(queue, effect.consumer);
  return false;
}

bool Channel::on_remote_delivery(DeliverMail& mail) {
  const auto at = consumers_.find(mail.consumer);
  if (at == consumers_.end()) return false;
  if (!mail.no_ack && (global_prefetch_ != 0 || at->second->returning)) {
    at->second->brings_messages = true;
    if (at->second->returning || global_full()) {
      return_deliveries(*at->second);
      return false;
    }
  }
  const std::uint64_t tag = ++last_delivery_tag_;
  const std::size_t size_before = session_.output().size();
  write_delivery(*at->second, mail.message, tag, mail.redelivered);
  if (!mail.no_ack) {
    last_served_ = mail.consumer;
    unacked_.add({tag, mail.queue, mail.seq, mail.consumer, mail.store_key, false});
    ++consumer_unacked_;
    if (at->second->ack_timeout_ms != 0) watch_acks();
    if (global_prefetch_ != 0) update_global_pause();
  }
  session_.note_delivery(size_before);
  return true;
}

void Channel::write_delivery(const Consumer& consumer, const queue::MessageRef& message,
                             std::uint64_t tag, bool redelivered) {
  write_message_frames(session_.output(), session_.frame_max(), id_, message,
                       DeliverStart{consumer.tag, tag, redelivered});
}

void Channel::on_consumer_cancelled(ConsumerKey key) {
  const auto at = consumers_.find(key);
  if (at == consumers_.end()) return;
  if (session_.client_capability("consumer_cancel_notify")) {
    session_.write(id_, protocol::BasicCancel{.consumer_tag = at->second->tag, .nowait = true});
  }
  remove_consumer(key);
}

void Channel::add_got(const UnackedDeliveries::Entry& entry, const queue::Message& message) {
  unacked_.add(entry);
  got_bytes_ = queue::memory_of(message);
}

bool Channel::may_get() {
  if (!session_.loop().holds_deliveries()) return true;
  const std::size_t got = unacked_.size() - std::min(unacked_.size(), consumer_unacked_);
  if (got * got_bytes_ < kUnackedAlways) return true;
  if (!std::exchange(get_refusal_logged_, true)) {
    spdlog::warn(
        "connection {}, channel {}: memory is short, and {} messages of basic.get are "
        "unacknowledged: it gets no more until it acknowledges",
        session_.name(), id_.value, got);
  }
  return false;
}

bool Channel::settle(SettleMail::Kind kind, std::uint64_t tag, bool multiple) {
  std::vector<UnackedDeliveries::Entry>& entries = settle_scratch_;
  entries.clear();
  const bool known = multiple ? unacked_.take_up_to(tag, &entries) : unacked_.take(tag, &entries);
  if (!known) {
    fail(config::precondition_error("unknown delivery tag " + std::to_string(tag)));
    return false;
  }
  if (mode_ == Mode::kTransaction) {
    tx_settles_.push_back({kind, entries});
    return true;
  }
  note_settled(entries);
  // What is rejected may have to be dead-lettered by its queue: nothing is answered before that
  // queue's loop has written it, and its dead letter. A crash may still leave it in both queues if
  // the letter has to be durable first; see joint_publish.cc.
  std::set<std::uint16_t> loops;
  if (kind == SettleMail::Kind::kReject) {
    for (const auto& entry : entries) {
      if (entry.store_key != 0) loops.insert(entry.queue.loop);
    }
  }
  Loop& loop = session_.loop();
  // First the consumers that waited for the global prefetch, in their turn; then the queue whose
  // message this was. But what goes back to its queue is the next that a consumer of it gets, and a
  // queue of another loop looks at its consumer's own room first.
  const bool queue_first = kind == SettleMail::Kind::kRequeue ||
                           (!entries.empty() && entries.front().queue.loop != loop.index());
  if (!queue_first) update_global_pause();
  apply_settle(kind, entries);
  if (queue_first) update_global_pause();
  if (kind != SettleMail::Kind::kAck && loop.dead_letters().any_moving() && !loop.store_is_full()) {
    loops.insert(loop.index());
  }
  if (!loops.empty()) session_.fence(loops, [] {});
  return true;
}

void Channel::note_settled(const std::vector<UnackedDeliveries::Entry>& entries) {
  for (const auto& entry : entries) {
    if (entry.consumer != 0) --consumer_unacked_;
  }
}

void Channel::apply_settle(SettleMail::Kind kind, std::vector<UnackedDeliveries::Entry>& entries) {
  Loop& loop = session_.loop();
  // An acknowledgement holds once it was answered for, even if this process dies before the queue's
  // loop has heard of it.
  if (kind == SettleMail::Kind::kAck) {
    for (const auto& entry : entries) {
      if (entry.store_key != 0) loop.store().settle_elsewhere(entry.store_key, entry.seq);
    }
  }
  if (entries.size() == 1 && entries.front().queue.loop == loop.index()) {
    const std::array seqs{entries.front().seq};
    if (QueueHost* host = loop.find_queue(entries.front().queue)) host->settle(kind, seqs);
    return;
  }
  // One queue at a time, in the order given within each.
  const auto by_queue = [](const auto& a, const auto& b) { return a.queue < b.queue; };
  if (!std::is_sorted(entries.begin(), entries.end(), by_queue)) {
    std::stable_sort(entries.begin(), entries.end(), by_queue);
  }
  std::vector<MessageSeq> seqs;
  for (auto at = entries.begin(); at != entries.end();) {
    const QueueId queue = at->queue;
    seqs.clear();
    for (; at != entries.end() && at->queue == queue; ++at) seqs.push_back(at->seq);
    if (queue.loop != loop.index()) {
      loop.send(queue.loop, SettleMail{kind, queue, seqs});
    } else if (QueueHost* host = loop.find_queue(queue)) {
      host->settle(kind, seqs);
    }
  }
}

void Channel::recover() {
  std::vector<UnackedDeliveries::Entry> entries;
  unacked_.take_all(&entries);
  note_settled(entries);
  apply_settle(SettleMail::Kind::kRequeue, entries);
  update_global_pause();
}

void Channel::on_published(const PublishedMail& mail) {
  if (mode_ == Mode::kTransaction) {
    commit_refused_ |= !mail.accepted;
    if (commit_outcomes_ > 0 && --commit_outcomes_ == 0) finish_commit();
    return;
  }
  confirms_.settle(mail.publish_seq, mail.accepted);
  mark_confirms();
}

void Channel::mark_confirms() {
  if (confirms_.has_replies() && !std::exchange(confirms_marked_, true)) {
    session_.mark_confirms(*this);
  }
}

bool Channel::last_publish_is_noted() {
  const auto now = std::chrono::steady_clock::now();
  if (std::exchange(last_publish_seen_, confirms_.last()) != confirms_.last()) {
    last_publish_seen_at_ = now;
  } else if (now - last_publish_seen_at_ >= kPublishNoted) {
    return true;
  }
  Loop& here = session_.loop();
  here.call_at(here.now() + 1, [to = address()](Loop& loop) {
    Session* session = loop.find_session(to.connection);
    Channel* channel = session == nullptr ? nullptr : session->find_channel(to.channel);
    if (channel != nullptr && channel->generation_ == to.generation) channel->mark_confirms();
  });
  return false;
}

void Channel::write_confirms(bool all) {
  confirms_marked_ = false;
  if (!confirms_.has_replies()) return;
  if (!all) all = last_publish_is_noted();
  std::vector<Confirms::Reply> replies;
  confirms_.take_replies(&replies, all);
  for (const Confirms::Reply& reply : replies) {
    if (reply.nack) {
      session_.write(id_,
                     protocol::BasicNack{
                         .delivery_tag = reply.tag, .multiple = reply.multiple, .requeue = true});
    } else {
      session_.write(id_,
                     protocol::BasicAck{.delivery_tag = reply.tag, .multiple = reply.multiple});
    }
  }
}

void Channel::cancel_consumers(std::set<std::uint16_t>* loops) {
  Loop& loop = session_.loop();
  clear_reply_consumer();
  consumers_by_tag_.clear();
  auto consumers = std::exchange(consumers_, {});
  for (auto& [key, consumer] : consumers) {
    if (consumer->queue.loop != loop.index()) {
      loops->insert(consumer->queue.loop);
      loop.send(consumer->queue.loop,
                Task([queue = consumer->queue, id = consumer->id](Loop& home) {
                  if (QueueHost* host = home.find_queue(queue)) host->cancel(id);
                }));
    } else if (QueueHost* host = loop.find_queue(consumer->queue)) {
      host->cancel(consumer->id);
    }
  }
}

void Channel::return_messages(std::set<std::uint16_t>* loops) {
  // Settlements of a transaction that never committed go back, too.
  std::vector<UnackedDeliveries::Entry> entries;
  for (PendingSettle& pending : tx_settles_) {
    entries.insert(entries.end(), pending.entries.begin(), pending.entries.end());
  }
  tx_settles_.clear();
  tx_publishes_.clear();
  unacked_.take_all(&entries);
  consumer_unacked_ = 0;
  const std::uint16_t here = session_.loop().index();
  for (const auto& entry : entries) {
    if (entry.queue.loop != here) loops->insert(entry.queue.loop);
  }
  apply_settle(SettleMail::Kind::kRequeue, entries);
  incoming_.message.reset();
}

}  // namespace leveret::server
