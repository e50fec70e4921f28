#include "server/frontends/mqtt/retained_feed.h"

#include <algorithm>
#include <utility>

#include "server/core/retained/retained_messages.h"
#include "server/frontends/mqtt/mqtt_connection.h"

namespace leveret::server::mqtt {

void RetainedFeed::add(const std::string& filter, const wire::SubscriptionOptions& options) {
  // A search that has begun goes on, because each SUBSCRIBE gets its messages.
  searches_.remove_if(
      [&filter](const Search& one) { return one.filter == filter && !one.is_started; });
  searches_.push_back({filter, options});
}

void RetainedFeed::remove(const std::string& filter) {
  searches_.remove_if([&filter](const Search& one) { return one.filter == filter; });
}

// Half of the queue's limits is left to new messages. A busy subscriber's queue may never be empty,
// so a short one is enough. A stored session takes more, so that it has the messages even if its
// client loses the connection soon.
bool RetainedFeed::has_room(const SessionQueue& session) const {
  const bool is_stored = connection_.agreed().is_stored;
  const auto within = [](std::uint64_t used, std::optional<std::int64_t> limit, std::int64_t most) {
    return static_cast<std::int64_t>(used) < std::min(limit.value_or(INT64_MAX) / 2, most);
  };
  const queue::QueueCounts depth = session.counts();
  return depth.ready == 0 ||
         (within(depth.ready, session.settings().max_length, is_stored ? 50'000 : 256) &&
          within(depth.ready_bytes, session.settings().max_length_bytes,
                 is_stored ? 64 << 20 : 256 << 10));
}

bool RetainedFeed::go_on() {
  if (is_reading_ || searches_.empty()) return is_reading_;
  Search& search = searches_.front();
  const SessionQueue session = connection_.subscriptions().session_queue();
  if (!session) return false;
  if (!has_room(session)) return true;
  is_reading_ = search.is_started = true;
  retained_of(connection_.loop())
      .find(connection_.client().vhost_name(), connection_.agreed().style.normalized(search.filter),
            search.cursor,
            connection_.if_open([this](const RetainedBatch& batch) { on_found(batch); }));
  return true;
}

void RetainedFeed::on_found(const RetainedBatch& batch) {
  is_reading_ = false;
  const auto newer = std::exchange(newer_keys_, {});
  // The next flush reads on.
  connection_.touch_output();
  const SessionQueue session = connection_.subscriptions().session_queue();
  if (!session || searches_.empty() || !searches_.front().is_started) return;
  if (batch.failed)
    return connection_.fail(Reason::kUnspecifiedError, "the retained messages cannot be read");
  const wire::SubscriptionOptions options = searches_.front().options;
  std::optional<std::string> next = batch.next;
  for (const RetainedMessage& retained : batch.messages) {
    if (!has_room(session)) {
      next = retained.topic;
      break;
    }
    if (newer.contains(retained.message->routing_key())) continue;
    if (options.no_local && envelope_of(*retained.message).origin == connection_.client_id())
      continue;
    const Address address{std::min(retained.qos, options.qos), true, options.id};
    const queue::MessageRef copy = addressed_copy(
        *retained.message, retained.message->routing_key(), address, retained.remaining_ms);
    session.append(copy);
  }
  if (next) {
    searches_.front().cursor = std::move(*next);
  } else {
    searches_.pop_front();
  }
}

}  // namespace leveret::server::mqtt
