#pragma once

#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "server/core/retained/retained_store.h"
#include "tests/unit/config/metadata/metadata_test_database.h"

namespace leveret::server::retained {

// Stands still until a test moves it. Any thread may read it.
struct StillClock final : Clock {
  MonotonicMs now_ms() const override { return now; }
  std::int64_t wall_ms() const override { return 1'700'000'000'000 + now; }

  std::atomic<std::int64_t> now{1000};
};

inline queue::MessageRef message_of(const std::string& body, std::int64_t expiration_ms = -1) {
  return queue::Message::create({.exchange = "amq.topic",
                                 .routing_key = "key",
                                 .properties = {"\0\0", 2},
                                 .body_size = body.size(),
                                 .expiration_ms = expiration_ms},
                                body);
}

// A store with the vhosts "a" and "b", and calls that wait for their results.
struct StoreRig {
  StoreRig() { restart(); }

  void restart(config::DatabaseFiles& files = config::DatabaseFiles::direct()) {
    store.reset();
    store = std::make_unique<RetainedStore>(directory.path(), files, clock);
    store->set_vhosts(vhosts);
  }

  RetainResult put(const std::string& vhost, const std::string& topic, const std::string& body,
                   std::int64_t expiration_ms = -1, std::uint8_t qos = 1) const {
    const auto result = std::make_shared<std::promise<RetainResult>>();
    store->put(vhost, topic, message_of(body, expiration_ms), qos,
               [result](RetainResult it) { result->set_value(it); });
    return result->get_future().get();
  }

  void flush() const {
    const auto done = std::make_shared<std::promise<void>>();
    store->flush([done](RetainResult) { done->set_value(); });
    done->get_future().get();
  }

  RetainedBatch batch(const RetainedQuery& query) const {
    const auto result = std::make_shared<std::promise<RetainedBatch>>();
    store->find(query, [result](RetainedBatch it) { result->set_value(std::move(it)); });
    return result->get_future().get();
  }

  std::vector<RetainedMessage> all(RetainedQuery query) const {
    std::vector<RetainedMessage> messages;
    for (;;) {
      const RetainedBatch part = batch(query);
      EXPECT_FALSE(part.failed);
      EXPECT_LE(part.messages.size(), query.batch_max.messages);
      messages.insert(messages.end(), part.messages.begin(), part.messages.end());
      if (!part.next) return messages;
      query.cursor = *part.next;
    }
  }

  // "topic=body" of each match.
  std::vector<std::string> contents(const std::string& vhost, const std::string& filter) const {
    std::vector<std::string> lines;
    for (const RetainedMessage& it : all({vhost, filter, ""}))
      lines.push_back(it.topic + "=" + std::string(it.message->body()));
    return lines;
  }

  const config::TestDirectory directory;
  StillClock clock;
  std::set<std::string> vhosts{"a", "b"};
  std::unique_ptr<RetainedStore> store;
};

}  // namespace leveret::server::retained
