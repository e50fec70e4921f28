#include "server/management/api/messages/browsing.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/model/refusals.h"
#include "protocol/base/mutex.h"
#include "queue/message/message_view.h"
#include "server/core/queues/inspection/browser.h"
#include "server/core/queues/publish/loop_routes.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/messages/amqp10_message.h"
#include "server/management/api/messages/message_filter.h"
#include "server/management/api/messages/messages.h"
#include "server/management/api/messages/recorded_discard.h"
#include "server/management/api/messages/restoration.h"
#include "server/management/api/messages/sender.h"
#include "server/runtime/loop/call.h"

// Browses the ready messages of a queue, and moves, copies, redrives or removes some of them.

namespace leveret::server {
namespace {

bool may_read_named(Call& call, const std::string& vhost, const std::string& name) {
  return call.passes(vhost, [&](const AccessCheck& check) {
    if (auto refusal = check.read_queue(name)) return refusal;
    return check.read_subscription(name, call.node.settings.get()->mqtt.guarded_exchange());
  });
}

// The messages that a peek returns, each with its position from 0, and whether more would match.
struct PeekResult {
  std::deque<std::pair<std::uint64_t, queue::Entry>> shown;
  bool more = false;
};

// Returns the first matching messages from position `from` on, or with `backwards` the last ones
// before it.
PeekResult peek_queue(const Call& call, QueueBrowser browser, const MessageFilter& filter,
                      std::uint64_t count, std::uint64_t from, bool backwards,
                      bool by_offset = false) {
  PeekResult result;
  std::uint64_t position = 0;
  std::uint64_t bytes = 0;
  for (auto batch = browser.next(); !batch.empty(); batch = browser.next()) {
    for (const queue::Entry& entry : batch) {
      call.check_time();
      if (by_offset) position = entry.seq.value;
      const bool before = position++ < from;
      if (backwards && !before) return result;
      if (backwards != before || !filter.matches(entry)) continue;
      while (!result.shown.empty() &&
             (result.shown.size() >= count || bytes >= messages_bytes_max())) {
        result.more = true;
        if (!backwards) return result;
        bytes -= result.shown.front().second.message->footprint();
        result.shown.pop_front();
      }
      bytes += entry.message->footprint();
      result.shown.emplace_back(position - 1, entry);
      if (result.shown.size() == filter.most()) return result;
    }
  }
  return result;
}

// A stream's positions are offsets, so the search can start near `from`. A backward search widens
// its range until it has enough messages or reaches the first offset.
PeekResult peek_stream(const Call& call, QueueBrowser browser, const StreamState& stream,
                       const MessageFilter& filter, std::uint64_t count, std::uint64_t from,
                       bool backwards) {
  const std::uint64_t first = std::max(stream.first_offset, filter.least_id());
  from = std::max(first, std::min(from, stream.next_offset));
  for (std::uint64_t span = backwards ? count + 1 : 0;; span *= 8) {
    browser.seek(from - std::min(span, from - first));
    PeekResult result =
        peek_queue(call, browser, filter, count, from, backwards, /*by_offset=*/true);
    if (!backwards || result.more || span >= from - first) return result;
  }
}

HttpResponse peek_messages(Call& call) {
  const JsonFields& json = call.body();
  refuse_extra_keys(json, {"count", "position", "backwards", "filter", "encoding", "truncate"});
  const PayloadFormat format(json);
  const bool backwards = json.flag("backwards");
  const QueueRows rows = readable_queue(call);
  const QueueBrowser browser(call.node.loops, rows.front().listed.id);
  const MessageFilter filter(json.object("filter"));
  const std::uint64_t count = json.count_or("count", 10, 1000);
  const std::uint64_t from = json.count_or("position", backwards ? UINT64_MAX : 0);
  const auto& stream = rows.front().state.stream;
  PeekResult result = stream ? peek_stream(call, browser, *stream, filter, count, from, backwards)
                             : peek_queue(call, browser, filter, count, from, backwards);
  if (backwards) std::reverse(result.shown.begin(), result.shown.end());
  return call.object([&](JsonWriter& out) {
    const auto write = [&](std::uint64_t position, const queue::Entry& entry) {
      write_browsed(out, call, rows.front().listed, entry, format);
      out.field("position", position);
    };
    out.array("messages", [&] {
      for (const auto& one : result.shown) {
        // The JSON of a message can be several times as large as the message.
        if (out.size() > 2 * messages_bytes_max()) {
          result.more = true;
          break;
        }
        out.object([&] { write(one.first, one.second); });
      }
    });
    out.field("more", result.more);
    filter.write_undecided(out);
  });
}

// Allows one move out of a queue at a time, because two would both deliver the same messages. The
// constructor throws 409 if the queue is locked.
class MoveLock {
 public:
  explicit MoveLock(const QueueId& queue) : queue_(queue) {
    const Lock lock(mutex_);
    if (!busy_.insert(queue).second)
      throw ApiError(409, "conflict", "messages are being moved out of this queue already");
  }
  MoveLock(const MoveLock&) = delete;
  MoveLock& operator=(const MoveLock&) = delete;
  ~MoveLock() {
    const Lock lock(mutex_);
    busy_.erase(queue_);
  }

 private:
  static inline Mutex mutex_;
  static inline std::set<QueueId> busy_ LV_GUARDED_BY(mutex_);
  const QueueId queue_;
};

// One request to move, copy, redrive or remove messages. A message leaves its queue only when its
// copy is as safe as a confirmed message. A crash in between leaves one batch in both queues.
class Relocation {
 public:
  explicit Relocation(Call& call)
      : call_(call),
        source_(readable_queue(call).front().listed.id),
        browser_(call.node.loops, source_) {
    refuse_extra_keys(json_, {"destination", "count", "filter", "dry_run", "first_death", "route"});
    if (verb_ != "remove" && !call.may(call["vhost"], config::Access::kWrite, "exchange", ""))
      throw ApiError::not_authorised();
    if (verb_ != "copy" && readable_queue(call).front().state.stream)
      throw std::invalid_argument("the messages of a stream can only be copied");
    if (verb_ == "move" || verb_ == "copy") {
      destination_ = json_.name("destination");
      const Target& to = target(destination_);
      if (to.problem != nullptr)
        throw std::invalid_argument("queue '" + destination_ + "' " + to.problem);
    }
    is_discarded_ = readable_queue(call).front().listed.settings.holds_discards;
    if (json_.flag("route") && (!is_discarded_ || verb_ != "redrive"))
      throw std::invalid_argument("route applies only to a redrive of discarded messages");
    if (is_discarded_ && json_.flag("first_death"))
      throw std::invalid_argument("first_death does not apply to discarded messages");
    if (is_discarded_ && (verb_ == "move" || verb_ == "redrive")) {
      const auto destination = verb_ == "move" ? std::optional(destination_) : std::nullopt;
      restoration_.emplace(call, Restoration::Options{destination, json_.flag("route"), dry_run_});
    }
    if (verb_ != "remove" && !dry_run_) require_no_alarm(call.node);
  }

  HttpResponse run() {
    std::optional<MoveLock> move_lock;
    if (!dry_run_) move_lock.emplace(source_);
    if (!dry_run_) call_.time_max_ms = kRelocationTimeMs;
    try {
      process_queue();
    } catch (const ApiError& error) {
      if (dry_run_) throw;
      throw ApiError(error.status, error.error,
                     fmt::format("{} ({} messages were done before that)", error.what(), done_));
    }
    return call_.object([this](JsonWriter& out) { write_result(out); });
  }

 private:
  struct Target {
    QueueId id;
    std::uint64_t consumers = 0;
    std::uint64_t matched = 0;
    std::uint64_t done = 0;
    const char* problem = nullptr;  // if set, the messages for this target stay in the source
  };

  void process_queue() {
    const std::uint64_t most = std::min(json_.count_or("count", UINT64_MAX), filter_.most());
    browser_.seek(filter_.least_id());
    while (matched_ < most) {
      const std::vector<queue::Entry> batch = browser_.next();
      if (batch.empty()) break;
      std::map<std::string, std::vector<queue::Entry>> by_target;
      for (const queue::Entry& entry : batch) {
        call_.check_time();
        if (matched_ == most || !filter_.matches(entry)) continue;
        ++matched_;
        const std::string destination =
            verb_ == "redrive" && !restoration_ ? std::string(death_of(entry).queue) : destination_;
        by_target[destination].push_back(entry);
      }
      for (const auto& [name, entries] : by_target) process_batch(name, entries);
    }
    // Wait for the store even if nothing matched. An earlier request may have removed the messages,
    // and that removal may not be durable yet.
    if (matched_ == 0 && !dry_run_) browser_.remove({});
  }

  // A permission may be withdrawn while the request runs.
  void check_source() {
    call_.clear_cached_rights();
    if (call_.user.source == Identity::Source::kOwn) {
      const auto users = call_.node.users.get();
      const config::UserDefinition* own = users->table->find_user(call_.user.name);
      const bool is_manager =
          own != nullptr &&
          std::any_of(own->tags.begin(), own->tags.end(), [](const std::string& tag) {
            return has_word(std::array{"management", "policymaker", "monitoring", "administrator"},
                            tag);
          });
      if (!is_manager || (is_discarded_ && !has_word(own->tags, "administrator")))
        throw ApiError::not_authorised();
    }
    const std::int64_t expires_at_s = call_.user.expires_at_s;
    if (!call_.may(call_["vhost"], config::Access::kRead, "queue", call_["name"]) ||
        (expires_at_s != 0 && expires_at_s <= call_.node.clock().wall_ms() / 1000))
      throw ApiError::not_authorised();
  }

  RecordedDeath death_of(const queue::Entry& entry) const {
    return find_death(*entry.message, json_.flag("first_death")).value_or(RecordedDeath());
  }

  Target& target(const std::string& name) {
    const auto [at, is_new] = targets_.try_emplace(name);
    Target& to = at->second;
    if (!is_new) return to;
    const QueueRows rows(call_.node, {call_["vhost"], name});
    if (rows.empty() || rows.front().listed.settings.delays) {
      // Clients can write any number of names into x-death, so the report names only some.
      constexpr std::size_t kMissingNamed = 1000;
      if (++missing_ > kMissingNamed) {
        targets_.erase(at);
        return unnamed_;
      }
      to.problem = "does not exist";
      return to;
    }
    to = {rows.front().listed.id, rows.front().state.depth.consumers};
    if (rows.front().listed.settings.holds_discards) to.problem = "takes only discarded messages";
    if (to.id == source_) to.problem = "is the source queue";
    // A router would execute these messages with the permissions of their original publisher.
    call_on(call_.node.loops.at(to.id.loop), [&](Loop& home) {
      const auto view = routes_of(home).find(call_["vhost"]);
      if (view && view->routes->tables().is_control_queue(to.id))
        to.problem = "is a router's control queue";
    });
    return to;
  }

  void process_batch(const std::string& name, const std::vector<queue::Entry>& entries) {
    if (restoration_) return restore(entries);
    if (verb_ == "remove") {
      check_source();
      done_ +=
          dry_run_ ? entries.size() : browser_.remove(entries, /*moved=*/false, call_.user.name);
      return;
    }
    Target& to = target(name);
    to.matched += entries.size();
    for (std::span left(entries); !left.empty() && to.problem == nullptr;) {
      const std::size_t arrived =
          dry_run_ ? std::exchange(left, {}).size() : send_some(name, to, &left);
      to.done += arrived;
      done_ += arrived;
    }
  }

  void restore(const std::vector<queue::Entry>& shown) {
    for (std::vector<queue::Entry> entries = shown; !entries.empty();) {
      call_.check_time();
      check_source();
      if (!dry_run_) {
        const std::vector<std::size_t> ready = browser_.begin_move(entries);
        matched_ -= entries.size() - ready.size();
        entries = pick(entries, ready);
      }
      std::span<const queue::Entry> left(entries);
      std::vector<queue::Entry> restored;
      if (!left.empty()) restored = restoration_->restore_some(&left);
      if (!dry_run_) browser_.remove(restored, /*moved=*/true);
      done_ += restored.size();
      entries.erase(entries.begin(), entries.end() - std::ssize(left));
    }
  }

  template <typename Item>
  static std::vector<Item> pick(const std::vector<Item>& items,
                                const std::vector<std::size_t>& indexes) {
    std::vector<Item> picked;
    picked.reserve(indexes.size());
    for (const std::size_t index : indexes) picked.push_back(items[index]);
    return picked;
  }

  // Sends the first entries, as many as may go at once, and takes them off the list. Returns how
  // many have arrived.
  std::size_t send_some(const std::string& name, Target& to,
                        std::span<const queue::Entry>* entries) {
    constexpr std::size_t kBytesAtOnce = 1U << 20;
    call_.check_time();
    check_source();
    sender_.refresh();
    std::vector<queue::MessageRef> messages;
    std::size_t footprint = 0;
    std::size_t body_bytes = 0;
    for (const queue::Entry& entry : *entries) {
      if (footprint >= kBytesAtOnce || sender_.is_batch_full(messages.size(), body_bytes)) break;
      Sender::Origin origin{entry.message->exchange(), entry.message->routing_key()};
      if (verb_ == "redrive") {
        const RecordedDeath death = death_of(entry);
        origin = {death.exchange, death.routing_key, /*is_claimed=*/true};
      }
      messages.push_back(sender_.prepare(entry.message, origin, name));
      footprint += messages.back()->footprint();
      body_bytes += messages.back()->charged_bytes();
    }
    sender_.wait_for_rates(messages.size(), body_bytes);
    // A move leaves the size of the vhost as it is.
    if (verb_ == "copy") require_room_in_vhost(call_);
    if (const Alarms::State alarms = alarm_state(call_.node);
        alarms.memory_low || alarms.disk_low) {
      to.problem = "accepts no messages during an alarm";
      return 0;
    }
    std::vector arrived(entries->begin(), entries->begin() + std::ssize(messages));
    *entries = entries->subspan(messages.size());
    if (verb_ != "copy") {
      // Consumers may have taken some of them since they were browsed.
      const std::vector<std::size_t> ready = browser_.begin_move(arrived);
      matched_ -= arrived.size() - ready.size();
      to.matched -= arrived.size() - ready.size();
      arrived = pick(arrived, ready);
      messages = pick(messages, ready);
    }
    arrived.resize(put_into_queue(call_.node.loops, to.id, messages));
    if (arrived.size() < messages.size()) to.problem = "is full";
    if (verb_ != "copy")
      also_consumed_ += arrived.size() - browser_.remove(arrived, /*moved=*/true);
    return arrived.size();
  }

  void write_result(JsonWriter& out) const {
    out.field("dry_run", dry_run_)
        .field("matched", matched_)
        .field("done", done_)
        .field("also_consumed", also_consumed_);
    const QueueRows rows(call_.node, {call_["vhost"], call_["name"]});
    out.field("messages_ready", rows.empty() ? 0 : rows.front().state.depth.ready);
    filter_.write_undecided(out);
    if (restoration_) return restoration_->write_destinations(out);
    out.objects("destinations", targets_, [&](const auto& one) {
      const auto& [name, to] = one;
      out.field("queue", name)
          .field("matched", to.matched)
          .field("done", to.done)
          .field("consumers", to.consumers);
      if (to.problem != nullptr)
        out.field("problem", name.empty() ? "these messages are not dead letters"
                                          : "queue '" + name + "' " + to.problem);
    });
  }

  Call& call_;
  const JsonFields& json_ = call_.body();
  const std::string verb_ = call_.request.path.back();
  const bool dry_run_ = json_.flag("dry_run") || call_.strict_flag_or("dry_run", false);
  const QueueId source_;
  QueueBrowser browser_;
  const MessageFilter filter_{json_.object("filter")};
  std::optional<Restoration> restoration_;  // for a move or redrive of discarded messages
  bool is_discarded_ = false;               // The source is the queue of discarded messages.
  std::string destination_;
  Sender sender_{call_};
  std::map<std::string, Target> targets_;
  std::size_t missing_ = 0;
  Target unnamed_{{}, 0, 0, 0, "does not exist"};
  std::uint64_t matched_ = 0;
  std::uint64_t done_ = 0;
  std::uint64_t also_consumed_ = 0;
};

HttpResponse relocate_messages(Call& call) {
  return Relocation(call).run();
}

}  // namespace

void refuse_extra_keys(const JsonFields& json, std::initializer_list<std::string_view> known) {
  for (const auto& [key, value] : json.all()) {
    if (!has_word(known, key))
      throw std::invalid_argument(
          fmt::format("'{}' is not understood; expected {}", key, fmt::join(known, ", ")));
  }
}

QueueRows readable_queue(Call& call) {
  if (!may_read_named(call, call["vhost"], call["name"])) throw ApiError::not_authorised();
  QueueRows rows(call.node, {call["vhost"], call["name"]});
  require_found(!rows.empty());
  if (!may_browse(call, rows.front().listed)) throw ApiError::not_authorised();
  if (rows.front().listed.exclusive_owner != ConnectionId())
    throw std::invalid_argument(config::locked_error(call["name"], call["vhost"]).text);
  return rows;
}

bool may_browse(Call& call, const ListedQueue& queue) {
  if (queue.settings.holds_discards && !call.has(Role::kAdministrator)) return false;
  return may_read_named(call, queue.definition.vhost, queue.definition.name);
}

void write_browsed(JsonWriter& out, const Call& call, const ListedQueue& from,
                   const queue::Entry& entry, const PayloadFormat& format) {
  const queue::Message& message = *entry.message;
  out.field("id", entry.seq.value).field("age_ms", call.node.clock().now_ms() - entry.published_at);
  out.field("exchange", message.exchange()).field("routing_key", message.routing_key());
  out.field("redelivered", entry.redelivered).field("delivery_count", entry.delivery_count);
  if (from.settings.holds_discards)
    out.object("discard", [&] { RecordedDiscard(message).write(out); });
  format.write(out, queue::MessageView(message), message.body());
  write_amqp10_properties(out, message);
}

Endpoints browsing_endpoints() {
  using enum Role;
  return {
      read_only({"POST", "queues/:vhost/:name/peek", kManagement, peek_messages}),
      {"POST", "queues/:vhost/:name/move", kManagement, relocate_messages},
      {"POST", "queues/:vhost/:name/copy", kManagement, relocate_messages},
      {"POST", "queues/:vhost/:name/redrive", kManagement, relocate_messages},
      {"POST", "queues/:vhost/:name/remove", kManagement, relocate_messages},
  };
}

}  // namespace leveret::server
