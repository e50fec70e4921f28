#include "server/links/shovels/source.h"

#include <algorithm>
#include <ctime>
#include <fmt/format.h>
#include <stdexcept>
#include <string_view>
#include <utility>

#include "server/core/control/control.h"
#include "server/core/queues/discards/loss_register.h"
#include "server/links/transfer/properties.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

using config::ShovelSettings;

constexpr std::string_view kOffsetArgument = "x-stream-offset";
// The source's clock may be behind ours by this much without a message being skipped.
constexpr std::int64_t kClockSkewSeconds = 5;

std::string configured_stream_start(const ShovelSettings& settings) {
  const auto start = protocol::FieldTable(settings.consumer_arguments).find(kOffsetArgument);
  return start ? start->to_text() : "next";
}

std::string source_identity(const ShovelSettings& settings) {
  std::string identity;
  for (const Url& uri : settings.source.uris)
    identity += fmt::format("{}/{} ", uri.authority(), config::vhost_of(uri));
  return identity + settings.source.queue.value_or("") + " " + configured_stream_start(settings);
}

bool mentions(const AmqpRefusal& refusal, std::string_view words) {
  return std::string_view(refusal.what()).find(words) != std::string_view::npos;
}

}  // namespace

ShovelSource::ShovelSource(const LinkContext& context, SavedPosition& saved,
                           ShovelProgress& progress)
    : LinkSource(context, progress),
      settings_(context.settings),
      saved_(saved),
      configured_start_(configured_stream_start(settings_)),
      position_(saved.get()) {
  if (position_.source != source_identity(settings_)) position_ = {};
  const bool has_count = position_.kind == Kind::kOffset || position_.remaining > 0;
  if (has_count && position_.delete_after == settings_.delete_after)
    progress_.remaining = position_.remaining;
}

void ShovelSource::prepare(AmqpClient& client, const Url& uri) {
  is_local_ = uri.host.empty();
  queue_type_.reset();
  start_noted_at_.reset();
  if (!settings_.source.queue) return bind_own_queue(client);
  queue_ = *settings_.source.queue;
  find_queue(client, [this, vhost = config::vhost_of(uri)](ProvidedQueue queue) {
    provided_ = queue;
    if (queue.is_new && !progress_.created_source.exchange(true)) {
      log_of(LogArea::kShovel)
          .warn(
              "shovel '{}' in vhost '{}' has created its source queue '{}'; if you expected that "
              "queue to exist, check the spelling of src-queue",
              context_.parameter.name, context_.parameter.vhost, queue_);
    }
    ask_queue_type(vhost);
  });
}

void ShovelSource::bind_own_queue(AmqpClient& client) {
  protocol::QueueDeclare declare;
  declare.durable = is_local_;
  declare.exclusive = !is_local_;
  client.request(declare, [this, &client](const AmqpClient::Event& answer) {
    const ShovelSettings::End& end = settings_.source;
    queue_ = answer.expect<protocol::QueueDeclareOk>().queue;
    progress_.has_remote_queue = !is_local_;
    client.request(
        protocol::QueueBind{0, queue_, end.exchange.value_or(""), end.key.value_or(""), false, {}});
  });
}

bool ShovelSource::must_empty_queue() const {
  return progress_.has_remote_queue && progress_.remaining != 0;
}

std::chrono::seconds ShovelSource::drain_time(std::chrono::seconds usual) const {
  return must_empty_queue() ? std::max(usual, std::chrono::seconds(2)) : usual;
}

void ShovelSource::wind_down(AmqpClient& client) {
  if (!must_empty_queue()) return cancel(client);
  if (!is_consuming() || client.has_requests()) return;
  count_ready(client, [this, &client](ProvidedQueue queue) {
    if (queue.ready == 0) cancel(client);
  });
}

void ShovelSource::count_ready(AmqpClient& client, const OnQueueProvided& then) {
  protocol::QueueDeclare probe;
  probe.queue = queue_;
  probe.passive = true;
  client.request(probe, [this, then](const AmqpClient::Event& answer) {
    ProvidedQueue queue;
    queue.ready = answer.expect<protocol::QueueDeclareOk>().message_count;
    if (progress_.has_remote_queue) progress_.remote_ready = queue.ready;
    then(queue);
  });
}

void ShovelSource::note_end(std::size_t dropped) {
  if (settings_.source.queue || is_local_) return;
  progress_.has_remote_queue = false;
  const Discard lost{
      .reason = DiscardReason::kQueueDeleted,
      .count = dropped + progress_.remote_ready.exchange(0),
      .because = "the source broker deleted the shovel's temporary queue with its connection",
      .can_be_kept = false};
  if (lost.count == 0) return;
  context_.services.loops.control().part<LossRegister>().record(
      {context_.parameter.vhost, "shovel", context_.parameter.name}, {&lost, 1});
}

void ShovelSource::ask_queue_type(const std::string& vhost) {
  queue_type_ = std::make_shared<std::atomic<QueueType>>(is_local_ ? QueueType::kNotYetKnown
                                                                   : QueueType::kMaybeStream);
  if (!is_local_) return;
  context_.services.loops.control().post([vhost, name = queue_, type = queue_type_,
                                          waker = context_.waker](Loop& loop) {
    Vhost* found = loop.part<Control>().vhosts.find(vhost);
    const QueueRecord* queue = found == nullptr ? nullptr : found->find_queue(name);
    const bool is_plain = queue != nullptr && queue->in_force->type != config::QueueType::kStream;
    *type = is_plain ? QueueType::kPlain : QueueType::kMaybeStream;
    waker.wake();
  });
}

LinkTime ShovelSource::advance(AmqpClient& client, bool may_consume) {
  if (queue_type_ && *queue_type_ != QueueType::kNotYetKnown) {
    // With "resume" the stream itself remembers the position.
    tracks_offsets_ = configured_start_ != "resume" && *queue_type_ != QueueType::kPlain;
    queue_type_.reset();
    if (!tracks_offsets_ || provided_.is_new) position_ = {};
    if (tracks_offsets_ && position_.kind == Kind::kUnknown) note_start(provided_);
    save();
  }
  if (may_consume && !has_consumer() && !queue_type_ && !client.has_requests() &&
      progress_.remaining != 0)
    subscribe(client);
  // Without a consumer, only this request shows that the queue was deleted and needs declaring.
  const bool must_count = is_local_ ? !has_consumer() : !may_consume || progress_.remote_ready > 0;
  if (!settings_.source.queue && must_count && !client.has_requests() &&
      LinkClock::now() >= count_at_) {
    count_at_ = LinkClock::now() + std::chrono::milliseconds(500);
    count_ready(client, [](ProvidedQueue) {});
  }
  // The position is saved once a second.
  return LinkClock::now() + std::chrono::seconds(1);
}

void ShovelSource::find_queue(AmqpClient& client, const OnQueueProvided& then) {
  provide_queue(client, settings_.source, then, [this](const AmqpRefusal& refusal) {
    // If a stream of this name appears later, all of its messages are new to the shovel.
    if (refusal.code == protocol::ReplyCode::kNotFound && mentions(refusal, "no queue") &&
        (position_.kind == Kind::kOffset || configured_start_ == "next")) {
      position_.kind = Kind::kOffset;
      position_.offset = 0;
    }
  });
}

// "next" and "last" move with the end of the stream. If the shovel cannot consume now, or loses
// its connection before the first delivery, it must still start at today's end. The message count
// is a lower bound of the end offset.
void ShovelSource::note_start(const ProvidedQueue& queue) {
  if (configured_start_ == "next") {
    position_.kind = Kind::kSince;
    position_.since_s = std::time(nullptr) - kClockSkewSeconds;
    position_.offset = queue.ready;
  } else if (configured_start_ == "last") {
    position_.kind = Kind::kOffset;
    position_.offset = std::max<std::int64_t>(queue.ready, 1) - 1;
  }
  start_noted_at_ = std::chrono::steady_clock::now();
}

void ShovelSource::subscribe(AmqpClient& client) {
  const bool just_noted = start_noted_at_ && std::chrono::steady_clock::now() - *start_noted_at_ <
                                                 std::chrono::seconds(1);
  start_noted_at_.reset();
  const bool has_position = position_.kind == Kind::kSince || position_.kind == Kind::kOffset;
  count_and_consume(client, tracks_offsets_ && has_position && !just_noted);
}

void ShovelSource::count_and_consume(AmqpClient& client, bool at_position) {
  // A lost acknowledgement or another consumer changes the length of a queue, but not of a stream.
  if (settings_.delete_after != ShovelSettings::kQueueLength ||
      (at_position && progress_.remaining >= 0))
    return consume_from(client, at_position);
  const auto counted = [this, &client, at_position](ProvidedQueue queue) {
    progress_.remaining = queue.ready;
    if (queue.ready > 0) consume_from(client, at_position);
  };
  settings_.source.queue ? find_queue(client, counted) : count_ready(client, counted);
}

void ShovelSource::consume_from(AmqpClient& client, bool at_position) {
  const protocol::FieldTable configured(settings_.consumer_arguments);
  protocol::FieldTableBuilder arguments;
  for (const auto& [name, value] : configured) {
    if (!at_position || name != kOffsetArgument) arguments.value(name, value);
  }
  if (at_position && position_.kind == Kind::kOffset) {
    arguments.int64(kOffsetArgument, position_.offset);
  } else if (at_position) {
    arguments.timestamp(kOffsetArgument, static_cast<std::uint64_t>(position_.since_s));
  }
  const auto refused = [this, &client, at_position](const AmqpRefusal& refusal) {
    if (!at_position || refusal.code != protocol::ReplyCode::kPreconditionFailed ||
        !mentions(refusal, kOffsetArgument))
      throw AmqpRefusal(refusal);
    position_.kind = Kind::kNoStream;
    tracks_offsets_ = false;
    count_and_consume(client, false);
  };
  std::string tag = settings_.consumer_name;
  if (tag.empty() && configured_start_ == "resume") tag = "shovel-" + context_.parameter.name;
  consume(client, queue_, tag, arguments.take(), refused);
  requested_.reset();
  if (at_position) requested_ = position_;
  last_offset_ = -1;
}

bool ShovelSource::accept(ShovelMessage& message, bool /*redelivered*/) {
  if (progress_.remote_ready > 0) --progress_.remote_ready;
  if (!tracks_offsets_) return true;
  const auto header = find_header(message.properties, kOffsetArgument);
  const std::int64_t offset = header ? header->integer().value_or(-1) : -1;
  if (offset < 0 || offset == INT64_MAX) {
    position_.kind = Kind::kNoStream;
    tracks_offsets_ = false;
    return true;
  }
  if (requested_ && offset < requested_->offset) {
    if (requested_->kind == Kind::kSince) return false;
    position_.offset = 0;
    throw std::runtime_error("the stream was replaced; the shovel reads it from its start");
  }
  if (last_offset_ < 0) {
    position_.kind = Kind::kOffset;
    position_.offset = offset;
  }
  message.offset = last_offset_ = offset;
  return true;
}

void ShovelSource::note_oldest_confirmed(const ShovelMessage& message, const ShovelMessage* next) {
  // last_offset_ is still that of the message's own consumer, since a new one waits for it.
  if (message.offset >= 0 && position_.kind == Kind::kOffset)
    position_.offset = next != nullptr ? next->offset : last_offset_ + 1;
}

bool ShovelSource::redelivers_for_free() const {
  return configured_start_ == "resume" || (is_local_ && !tracks_offsets_);
}

void ShovelSource::save() {
  // The length of a queue is counted again at each start, but a fixed number is not.
  const bool counts = position_.kind == Kind::kOffset || settings_.delete_after > 0;
  if (position_.kind == Kind::kUnknown && !counts) return saved_.save({});
  position_.source = source_identity(settings_);
  position_.delete_after = settings_.delete_after;
  position_.remaining = counts ? progress_.remaining.load() : settings_.delete_after;
  saved_.save(position_);
}

}  // namespace leveret::server
