#include "server/frontends/mqtt/will_store.h"

#include <future>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "protocol/field_table.h"
#include "server/core/auth/directory_login.h"
#include "server/core/retained/retained_messages.h"
#include "server/core/retained/retained_store.h"
#include "server/core/retained/will_vhost.h"

namespace leveret::server::mqtt {
namespace {

// These numbers are stored.
static_assert(static_cast<int>(Identity::Source::kOwn) == 0 &&
              static_cast<int>(Identity::Source::kToken) == 1 &&
              static_cast<int>(Identity::Source::kService) == 2 &&
              static_cast<int>(Identity::Source::kLdap) == 4);

std::string will_key(const std::string& vhost, const std::string& client_id) {
  return std::to_string(vhost.size()) + ":" + vhost + client_id;
}

queue::MessageRef will_record(std::string_view body) {
  return queue::Message::create({"", "", std::string_view("\0\0", 2), body.size()}, body);
}

std::string encode_words(const std::vector<std::string>& words) {
  std::string array;
  for (const std::string& word : words) protocol::append_array_string(array, word);
  return array;
}

std::vector<std::string> decode_words(const protocol::FieldValue& array) {
  std::vector<std::string> words;
  for (const protocol::FieldValue& word : array.items()) words.emplace_back(word.payload);
  return words;
}

std::string encode_stored_will(const StoredWill& stored) {
  const auto& [owner, will, due_at_ms] = stored;
  return protocol::FieldTableBuilder()
      .string("vhost", owner.vhost)
      .string("client_id", owner.client_id)
      .string("exchange", owner.exchange)
      .int32("version", static_cast<std::int32_t>(owner.version))
      .string("user", owner.identity.name)
      .int32("source", static_cast<std::int32_t>(owner.identity.source))
      .array("tags", encode_words(owner.identity.tags))
      .array("scopes", encode_words(scopes_to_store(owner.identity)))
      .string("topic", will.topic)
      .string("payload", will.payload)
      .string("properties", will.properties)
      .int32("qos", will.qos)
      .boolean("retain", will.retain)
      .int64("delay", will.delay_s)
      .int64("due_at", due_at_ms)
      .take();
}

std::optional<StoredWill> decode_stored_will(std::string_view body) {
  if (protocol::validate_table(body) != protocol::TableError::kNone) return std::nullopt;
  const protocol::FieldTable table(body);
  const std::int64_t source = table.integer_or("source", -1);
  if (source < 0 || source > static_cast<int>(Identity::Source::kLdap) ||
      source == static_cast<int>(Identity::Source::kLocal))
    return std::nullopt;
  StoredWill stored;
  auto& [owner, will, due_at_ms] = stored;
  owner.vhost = table.string_or("vhost");
  owner.client_id = table.string_or("client_id");
  owner.exchange = table.string_or("exchange");
  owner.version = static_cast<wire::Version>(table.integer_or("version", 0));
  owner.identity.name = table.string_or("user");
  owner.identity.source = static_cast<Identity::Source>(source);
  owner.identity.tags = decode_words(table.get("tags"));
  owner.identity.scopes = decode_words(table.get("scopes"));
  will.topic = table.string_or("topic");
  will.payload = table.string_or("payload");
  will.properties = table.string_or("properties");
  will.qos = static_cast<std::uint8_t>(table.integer_or("qos", 0));
  will.retain = table.get("retain").boolean().value_or(false);
  will.delay_s = static_cast<std::uint32_t>(table.integer_or("delay", 0));
  due_at_ms = table.integer_or("due_at", 0);
  return stored;
}

}  // namespace

void WillStore::save(const StoredWill& stored, Written then) {
  loop_.assert_home();
  write(will_key(stored.owner.vhost, stored.owner.client_id),
        will_record(encode_stored_will(stored)), std::move(then));
}

void WillStore::erase(const std::string& vhost, const std::string& client_id, Written then) {
  loop_.assert_home();
  write(will_key(vhost, client_id), will_record(""), std::move(then));
}

void WillStore::write(const std::string& key, const queue::MessageRef& record, Written then) {
  unwritten_[key] = {++last_change_, record};
  auto done = [this, key, number = last_change_, then = std::move(then)](RetainResult result) {
    if (result != RetainResult::kStored) {
      retry_later();
    } else if (const auto at = unwritten_.find(key);
               at != unwritten_.end() && at->second.number == number) {
      unwritten_.erase(at);
    }
    if (then) then();
  };
  retained_of(loop_).put(will_vhost(), key, record, /*qos=*/0, std::move(done));
}

void WillStore::retry_later() {
  constexpr MonotonicMs kRetryMs = 5000;
  // Clients may come and go with new ids for as long as the disk fails.
  constexpr std::size_t kRetriedMax = 100'000;
  if (unwritten_.size() > kRetriedMax) unwritten_.erase(unwritten_.begin());
  if (std::exchange(retries_, true)) return;
  loop_.call_at(loop_.now() + kRetryMs, [this](Loop&) {
    retries_ = false;
    for (const auto& [key, change] : std::exchange(unwritten_, {})) write(key, change.record, {});
  });
}

std::vector<StoredWill> read_stored_wills(const Loops& loops) {
  RetainedStore& store = retained_store_of(loops);
  std::vector<StoredWill> wills;
  if (store.is_empty(will_vhost())) return wills;
  for (std::optional<std::string> cursor = ""; cursor;) {
    const auto promise = std::make_shared<std::promise<RetainedBatch>>();
    std::future<RetainedBatch> answer = promise->get_future();
    store.find({will_vhost(), "#", *cursor},
               [promise](RetainedBatch found) { promise->set_value(std::move(found)); });
    const RetainedBatch batch = answer.get();
    for (const RetainedMessage& row : batch.messages) {
      if (auto stored = decode_stored_will(row.message->body()))
        wills.push_back(std::move(*stored));
    }
    cursor = batch.next;
  }
  return wills;
}

}  // namespace leveret::server::mqtt
