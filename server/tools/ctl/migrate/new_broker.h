#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/tools/ctl/migrate/old_broker.h"

namespace leveret::ctl::migration {

// The name of a queue's copy in Leveret. The import joins the two queues of an MQTT session.
std::string name_after_import(const QueueName& id);

struct ShovelStatus {
  bool finds_queue_full() const { return reason.starts_with("the destination queue is full"); }

  std::string vhost, name, queue;
  std::string state, reason;
  std::int64_t forwarded = 0, pending = 0;
  std::optional<std::int64_t> next_offset;  // if the source is a stream
};

// The Leveret that the command line addresses. It holds all state of a migration, so that the
// command can be killed and run again anywhere: the shovels, and for each queue a global parameter
// with its Balance. Their names depend only on the old broker's cluster id and on the
// queue. Functions throw Outage or Failure.
class NewBroker {
 public:
  // The arguments must outlive this object.
  NewBroker(const Invocation& call, const OldBroker& old);

  // `path` is below /api, and percent-encoded.
  JsonFields get(const std::string& path) const;
  Rows list(const std::string& path) const;
  // Empty: the answer is 404, and `may_be_missing`.
  std::optional<std::string> request(const char* method, const std::string& path,
                                     const std::string& body, bool may_be_missing) const;
  // The user whom the command logs in as. Empty on the local socket.
  const std::string& user() const { return user_; }
  // Returns the report of the import.
  JsonFields import(const std::string& definitions, bool dry_run) const;

  std::map<QueueName, QueueFacts> queues() const;
  std::optional<QueueFacts> queue(const QueueName& id) const;
  // Declares the queue again if it exists, which restarts its expiry. Any thread.
  void renew_expiry(const QueueName& id) const;

  // The shovels of this migration.
  std::vector<ShovelStatus> shovels() const;
  // Also true for a shovel that does not run because the broker is starting or stopping.
  bool has_shovels() const;
  // `offset`: where to start, for a stream.
  void start_shovel(const QueueName& id, const QueueFacts& settings, std::int64_t offset) const;
  // Starts a shovel that connects to the old broker and never consumes. Returns its name.
  std::string start_test_shovel(const QueueName& id) const;
  // The shovel forwards what it holds, and then shows the state "stopped".
  void stop_shovel(const ShovelStatus& shovel) const;
  void delete_shovel(const ShovelStatus& shovel) const;

  // The first offset of the old stream that has not been copied. A shovel may be further.
  std::optional<std::int64_t> saved_offset(const QueueName& stream) const;
  // Of the queue's shovel, and of its global parameter.
  std::string name_for(const QueueName& id) const;

 private:
  void put_shovel(const std::string& name, const QueueName& id, const std::string& destination,
                  const QueueFacts& settings, std::int64_t offset) const;
  Rows own_rows(const std::string& path) const;

  const Invocation& call_;
  const OldBroker& old_;
  const std::string prefix_;
  std::string user_;
};

}  // namespace leveret::ctl::migration
