#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/tools/ctl/migrate/definitions.h"

namespace leveret::ctl::migration {

// Moves the messages, with a shovel for each queue that has some and a bounded number at a time.
// Every step can be repeated after an Outage. Functions throw Outage or Failure.
//
// A queue moves only while it has no consumer on the old broker. So the shovel never competes with
// a consumer, and the order of messages, exclusive consumers and single active consumers still
// hold.
class Mover {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // The arguments must outlive this object.
  Mover(const Settings& settings, OldBroker& from, const NewBroker& to, Definitions& definitions)
      : settings_(settings), old_(from), new_(to), definitions_(definitions) {}

  // Removes the shovels of an earlier run, and imports the definitions.
  void prepare();
  // Starts and stops shovels. Returns within about a second, unless a broker is slow.
  void step();
  // Stops and deletes all shovels, and saves the offsets of streams.
  void remove_shovels();
  // Lists and measures all queues, and imports new definitions. The functions below then describe
  // the present.
  void look_at_everything();

  // No shovel exists, and no queue has a message, a consumer or an obstacle.
  bool is_idle() const;
  std::int64_t clients() const { return clients_; }
  // When the old broker last had a client or a message to move.
  Time last_activity() const { return last_activity_; }
  std::string progress() const;
  std::vector<std::string> waits() const;
  // Messages that the old broker's statistics still show, as a sentence. Empty: none.
  std::string messages_in_statistics() const;
  // Sentences about the messages that no shovel can move.
  std::vector<std::string> left_behind();
  // Of definitions that could not be imported after prepare().
  const std::set<std::string>& late_problems() const { return late_problems_; }
  std::int64_t moved() const;

 private:
  struct Job {
    QueueFacts facts;
    std::int64_t ready = 0;      // of a stream: the offsets that are left
    std::int64_t consumers = 0;  // on the old broker, without the shovel
    std::int64_t end_offset = 0, next_offset = 0;
    std::string obstacle;        // why it cannot be measured
    std::string hold;            // why it must not move now
    bool refused = false;        // Leveret cannot have the queue
    std::int64_t forwarded = 0;  // by its shovel, when that was last seen
    Time measured_at, started_at, progressed_at, retry_at, read_end_at;

    bool wants_shovel() const {
      return ready > 0 && consumers == 0 && obstacle.empty() && !refused;
    }
  };

  // True: a queue is new.
  bool list_queues();
  void import_changes();
  void read_shovels();
  void finish(const ShovelStatus& shovel);
  void measure(Job& job);
  void measure_due_jobs();
  void count_clients();
  bool should_stop(Job& job, const ShovelStatus& shovel, bool others_wait);
  void start_shovels();
  void start(Job& job);
  // Imports the queue again if it has disappeared from Leveret. Empty: Leveret refuses it.
  std::optional<QueueFacts> provide_queue(Job& job);
  void test_connection(const QueueName& queue);

  const Settings& settings_;
  OldBroker& old_;
  const NewBroker& new_;
  Definitions& definitions_;
  std::map<QueueName, Job> jobs_;
  std::vector<QueueFacts> temporary_;
  std::map<QueueName, ShovelStatus> shovels_;
  std::set<QueueName> stopping_;
  std::set<std::string> known_problems_, late_problems_;
  QueueName last_measured_, last_started_;
  bool connection_works_ = false;
  std::int64_t moved_ = 0;  // by shovels that are deleted
  std::int64_t clients_ = 0;
  std::string client_names_;
  Time list_at_, count_clients_at_;
  Time last_activity_ = std::chrono::steady_clock::now();
};

}  // namespace leveret::ctl::migration
