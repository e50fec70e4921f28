#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <boost/asio/steady_timer.hpp>

#include "config/metadata_database.h"
#include "config/yaml_loader.h"
#include "protocol/amqp_error.h"
#include "protocol/base/clock.h"
#include "queue/store/store.h"
#include "server/loop/loop.h"
#include "server/rates/publish_rates.h"

namespace leveret::server {

class Alarms;
class Control;
class DurableStore;
class Listener;

// Where the configuration comes from, so that it can be read again.
struct ConfigurationSource {
  std::string file;  // empty: built-in defaults
  // What the command line and the environment say over the file.
  std::function<void(config::Configuration*)> overrides;
  // As all of these gave them at start.
  config::Settings started_with;
};

// The whole daemon: loops, control, listeners, alarms. Owns them all and ends them in order.
class Broker {
 public:
  Broker(config::Configuration configuration, ConfigurationSource source, const Clock& clock);
  ~Broker();

  // Loads what is stored, brings the configuration into force and opens the listeners. Without a
  // data directory nothing is stored. Throws std::runtime_error with the file or the address when
  // one cannot be opened.
  void start();
  // Runs until request_stop(); connections have been closed and threads ended when it returns. The
  // result is the exit code: 1 after a failure that ended the broker, else 0.
  int run();

  // SIGHUP: reload(); others: request_stop(). Any thread, as soon as start() has returned.
  void take_signal(int signal);

  // Control loop.
  void request_stop();
  void reload();

  std::uint16_t loop_count() const { return loop_count_; }
  // loop(loop_count()) is the control loop.
  Loop& loop(std::uint16_t index) { return *loops_[index]; }
  Control& control() { return *control_; }
  queue::store::Store& store();
  // The disk has failed: publishers are told, and run() returns soon. Any thread.
  void store_failed();
  // The journal finds no space, or finds some again. Any thread.
  void store_space_changed();
  ConnectionId next_connection_id() { return ConnectionId(++last_connection_); }
  // "127.0.0.1:5672" of each listener.
  std::vector<std::string> addresses() const;

  // Any loop. Once true, sessions are closed with shutdown_error().
  bool stopping() const { return stopping_.load(std::memory_order_acquire); }
  static protocol::AmqpError shutdown_error();

  // Called by the control loop at the end of its turn; true if there was anything to do.
  bool finish_control_turn();

 private:
  Loop& control_loop() { return *loops_[loop_count_]; }
  void open_store();
  // The configuration with what clients made of users, permissions and policies.
  config::Configuration configuration_in_force() const;
  void publish_settings(const config::Configuration& configuration);
  void wait_for_connections(int polls_left);

  config::Configuration configuration_;
  const ConfigurationSource source_;
  const Clock& clock_;
  const std::uint16_t loop_count_;
  std::vector<std::unique_ptr<Loop>> loops_;
  std::shared_ptr<const PublishRates> publish_rates_ = std::make_shared<PublishRates>();
  config::StoredDefinitions stored_;  // as of the start
  std::unique_ptr<config::MetadataDatabase> store_;
  std::unique_ptr<DurableStore> durable_;
  std::unique_ptr<Control> control_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::unique_ptr<Alarms> alarms_;
  std::unique_ptr<boost::asio::steady_timer> stop_timer_;
  std::atomic<std::uint64_t> last_connection_{0};
  std::atomic<bool> stopping_{false};
  std::atomic<int> exit_code_{0};
};

}  // namespace leveret::server
