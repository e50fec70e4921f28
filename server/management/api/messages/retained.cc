#include "server/management/api/messages/retained.h"

#include <algorithm>
#include <chrono>
#include <fmt/format.h>
#include <future>
#include <memory>
#include <utility>

#include "config/model/exchange_rules.h"
#include "protocol/base/words.h"
#include "queue/message/message_view.h"
#include "server/core/retained/retained_store.h"
#include "server/core/retained/topic_scan.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/messages/messages.h"
#include "server/runtime/loop/call.h"

// Lists and deletes MQTT's retained messages. Listing needs the permissions of a subscriber, and
// deleting those of a publisher.

namespace leveret::server {
namespace retained_api {
namespace {

constexpr std::uint64_t kListedDefault = 100;
constexpr std::uint64_t kListedMax = 10'000;
constexpr RetainedAmount kBatchMax{2048, 1U << 20};

// A result that the store's thread delivers to this worker.
template <typename Result>
class Pending {
 public:
  std::function<void(Result)> callback() const {
    return [promise = promise_](Result result) { promise->set_value(std::move(result)); };
  }
  Result await(const Call& call) {
    return await_future(future_, [&call] { call.check_time(); });
  }

 private:
  const std::shared_ptr<std::promise<Result>> promise_ = std::make_shared<std::promise<Result>>();
  std::future<Result> future_ = promise_->get_future();
};

RetainedBatch find_batch(Call& call, const RetainedQuery& query) {
  RetainedStore& store = retained_store_of(call.node.loops);
  if (store.is_empty(query.vhost)) return {};
  call.check_time();
  call.clear_cached_rights();
  Pending<RetainedBatch> pending;
  store.find(query, pending.callback());
  RetainedBatch batch = pending.await(call);
  if (batch.failed)
    throw ApiError(500, "store_failed", "the retained messages cannot be read; see the log");
  return batch;
}

// Calls visit() with each batch until it returns false.
void for_each_batch(Call& call, std::string cursor,
                    const std::function<bool(const std::vector<RetainedMessage>&)>& visit) {
  RetainedQuery query{call["vhost"], call.part("filter").value_or("#"), std::move(cursor),
                      kBatchMax};
  if (const auto error = config::check_mqtt_filter(query.filter))
    throw std::invalid_argument(error->text);
  for (;;) {
    const RetainedBatch batch = find_batch(call, query);
    if (!visit(batch.messages) || !batch.next) return;
    query.cursor = *batch.next;
  }
}

// The user's permissions on the exchange of MQTT, and on its topics.
class TopicAccess {
 public:
  // Throws 401 without the permission on the exchange.
  TopicAccess(Call& call, config::Access access)
      : call_(call),
        exchange_(call.node.settings.get()->mqtt.exchange),
        writes_(access == config::Access::kWrite) {
    if (call.may(call["vhost"], access, "exchange", exchange_)) return;
    throw ApiError::not_authorised(
        fmt::format("User '{}' has no {} permission for exchange '{}' in vhost '{}'.",
                    call.user.name, writes_ ? "write" : "read", exchange_, call["vhost"]));
  }

  bool allows(const RetainedMessage& message) const {
    const std::string_view key = message.message->routing_key();
    return call_.passes(call_["vhost"], [&](const AccessCheck& check) {
      if (auto refusal = writes_ ? check.publish(exchange_) : check.bind_from(exchange_))
        return refusal;
      return writes_ ? check.publish_topic(exchange_, key) : check.bind_topic(exchange_, key);
    });
  }

 private:
  Call& call_;
  const std::string exchange_;
  const bool writes_;
};

std::uint64_t number_in_query(const Call& call, const char* key, std::uint64_t otherwise) {
  if (!call.request.query.contains(key)) return otherwise;
  if (const auto number = whole_number<std::uint32_t>(call.query(key))) return *number;
  throw std::invalid_argument(fmt::format("{} must be a whole number", key));
}

std::uint64_t requested_count(const Call& call) {
  const std::uint64_t count = number_in_query(call, "count", kListedDefault);
  if (count == 0 || count > kListedMax)
    throw std::invalid_argument(fmt::format("count must be from 1 to {}", kListedMax));
  return count;
}

PayloadFormat requested_format(const Call& call) {
  return PayloadFormat(JsonFields::parse(
      fmt::format(R"({{"truncate":{}}})", number_in_query(call, "truncate", UINT32_MAX))));
}

void write_message(JsonWriter& out, const RetainedMessage& it, const PayloadFormat& format) {
  out.object([&] {
    out.field("topic", it.topic).field("qos", it.qos);
    out.field("expires_in_ms", it.remaining_ms < 0 ? std::nullopt : std::optional(it.remaining_ms));
    format.write(out, queue::MessageView(*it.message), it.message->body());
  });
}

HttpResponse list_retained(Call& call) {
  const TopicAccess access(call, config::Access::kRead);
  std::uint64_t left = requested_count(call);
  const PayloadFormat format = requested_format(call);
  // `next` is the last topic shown, because the store's cursor may be one that the user cannot see.
  std::string last = call.query("after");
  bool has_more = false;
  JsonWriter out;
  const auto write_batch = [&](const std::vector<RetainedMessage>& messages) {
    for (const RetainedMessage& message : messages) {
      if (!access.allows(message)) continue;
      has_more = left == 0 || out.size() >= messages_bytes_max();
      if (has_more) break;
      write_message(out, message, format);
      last = message.topic;
      --left;
    }
    return !has_more;
  };
  out.object([&] {
    out.array("messages", [&] { for_each_batch(call, retained::successor_of(last), write_batch); });
    out.field("next", has_more ? std::optional(last) : std::nullopt);
  });
  return HttpResponse(200, out.take());
}

// The topic up to and including its first slash behind the prefix. Empty: there is no such slash.
std::string branch_of(const std::string& topic, const std::string& prefix) {
  const std::size_t slash = topic.find('/', prefix.size());
  return slash == topic.npos ? "" : topic.substr(0, slash + 1);
}

// The cursor that skips the topic, and the rest of its branch.
std::string cursor_behind(const std::string& topic, const std::string& prefix) {
  std::string branch = branch_of(topic, prefix);
  if (branch.empty()) return retained::successor_of(topic);
  ++branch.back();
  return branch;
}

// Calls visit() with each readable topic of the level, and with the first readable one of each
// branch, until it returns false. So a user does not learn the name of a forbidden branch.
void for_each_in_level(Call& call, const std::string& prefix,
                       const std::function<bool(const RetainedMessage&)>& visit) {
  constexpr std::uint64_t kFirstBatch = 8;
  const TopicAccess access(call, config::Access::kRead);
  RetainedQuery query{call["vhost"],
                      std::string(retained::kEveryTopic),
                      std::max(prefix, cursor_behind(call.query("after"), prefix)),
                      {kFirstBatch, kBatchMax.bytes}};
  for (;;) {
    const RetainedBatch batch = find_batch(call, query);
    for (const RetainedMessage& message : batch.messages) {
      if (!message.topic.starts_with(prefix)) return;
      if (message.topic < query.cursor || !access.allows(message)) continue;
      if (!visit(message)) return;
      query.cursor = cursor_behind(message.topic, prefix);
    }
    if (!batch.next) return;
    // Batches grow only while no branch is skipped, because its topics would be read in vain.
    std::uint64_t& size = query.batch_max.messages;
    size = query.cursor > *batch.next ? kFirstBatch : std::min(size * 2, kBatchMax.messages);
    query.cursor = std::max(query.cursor, *batch.next);
  }
}

HttpResponse list_tree_level(Call& call) {
  const std::string prefix = call.query("prefix");
  std::uint64_t left = requested_count(call);
  const PayloadFormat format = requested_format(call);
  std::string last;
  bool has_more = false;
  JsonWriter out;
  const auto write_entry = [&](const RetainedMessage& message) {
    has_more = left == 0 || out.size() >= messages_bytes_max();
    if (has_more) return false;
    --left;
    last = branch_of(message.topic, prefix);
    if (last.empty()) {
      last = message.topic;
      write_message(out, message, format);
    } else {
      out.object([&] { out.field("branch", last); });
    }
    return true;
  };
  out.object([&] {
    out.array("entries", [&] { for_each_in_level(call, prefix, write_entry); });
    out.field("next", has_more ? std::optional(last) : std::nullopt);
  });
  return HttpResponse(200, out.take());
}

void delete_topics(Call& call, const std::vector<std::string_view>& topics) {
  RetainedStore& store = retained_store_of(call.node.loops);
  Pending<RetainResult> pending;
  // Only the store's thread uses it. The last callback reports the worst result of all.
  const auto worst = std::make_shared<RetainResult>(RetainResult::kStored);
  for (const std::string_view& topic : topics) {
    const auto report = &topic == &topics.back() ? pending.callback() : nullptr;
    store.put(call["vhost"], topic, nullptr, 0, [worst, report](RetainResult result) {
      *worst = std::max(*worst, result);
      if (report) report(*worst);
    });
  }
  if (!topics.empty() && pending.await(call) != RetainResult::kStored)
    throw ApiError(500, "store_failed", "not all retained messages were deleted; see the log");
}

HttpResponse delete_retained(Call& call) {
  const TopicAccess access(call, config::Access::kWrite);
  const bool dry_run = call.strict_flag_or("dry_run", false);
  call.time_max_ms = kRelocationTimeMs;
  std::uint64_t deleted = 0;
  std::uint64_t forbidden = 0;
  for_each_batch(call, "", [&](const std::vector<RetainedMessage>& messages) {
    std::vector<std::string_view> topics;
    for (const RetainedMessage& message : messages) {
      if (access.allows(message)) topics.emplace_back(message.topic);
    }
    if (!dry_run) delete_topics(call, topics);
    deleted += topics.size();
    forbidden += messages.size() - topics.size();
    return true;
  });
  return call.object([&](JsonWriter& out) {
    out.field("deleted", deleted).field("forbidden", forbidden).field("dry_run", dry_run);
  });
}

}  // namespace
}  // namespace retained_api

void await_retained_changes(Call& call) {
  retained_api::Pending<RetainResult> pending;
  retained_store_of(call.node.loops).flush(pending.callback());
  pending.await(call);
}

Endpoints retained_endpoints() {
  using enum Role;
  return {
      {"GET", "retained/:vhost/:filter?", kManagement, retained_api::list_retained},
      {"GET", "retained-tree/:vhost", kManagement, retained_api::list_tree_level},
      {"DELETE", "retained/:vhost/:filter", kManagement, retained_api::delete_retained},
  };
}

}  // namespace leveret::server
