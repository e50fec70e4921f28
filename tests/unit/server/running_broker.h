#pragma once

#include <algorithm>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

#include "server/broker.h"
#include "server/core/control/control.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/queue_host.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/loop/system_clock.h"

namespace leveret::server {

// A broker in this process, on a port of the kernel's choice.
class RunningBroker {
 public:
  using Prepare = std::function<void(const std::string& directory)>;

  // `prepare` gets the data directory before the broker opens it.
  explicit RunningBroker(std::uint16_t loops, const Prepare& prepare = nullptr) {
    if (prepare) prepare(directory_);
    start(loops);
  }
  ~RunningBroker() {
    stop();
    std::filesystem::remove_all(directory_);
  }

  std::uint16_t loops() const { return broker_->loops().count(); }
  // Runs it on that loop, the control loop if it is loops(), and waits.
  void run_on(std::uint16_t index, const std::function<void(Loop&)>& task) {
    std::promise<void> done;
    broker_->loops().at(index).post([&](Loop& loop) {
      task(loop);
      done.set_value();
    });
    done.get_future().wait();
  }
  // Runs question(Control&, Reply<Result>) on the control loop, and waits for the answer.
  template <typename Result, typename Question>
  Result ask_control(Question question) {
    const auto answer = std::make_shared<std::promise<Result>>();
    auto future = answer->get_future();
    const Reply<Result> reply = [answer](Loop&, const Result& result) {
      answer->set_value(result);
    };
    run_on(loops(), [&](Loop& loop) { question(loop.part<Control>(), reply); });
    return future.get();
  }
  // Stops in good order, and starts on the same data.
  void restart() {
    const std::uint16_t count = loops();
    stop();
    start(count);
  }
  std::size_t queues_on(std::uint16_t index) {
    std::size_t count = 0;
    run_on(index,
           [&count](Loop& home) { queues_of(home).for_each([&count](QueueHost&) { ++count; }); });
    return count;
  }
  std::uint16_t port() const {
    const std::string address = broker_->addresses().at(0);
    return static_cast<std::uint16_t>(std::stoi(address.substr(address.rfind(':') + 1)));
  }

 private:
  void start(std::uint16_t loops) {
    config::Configuration configuration = config::load_yaml("", "test");
    configuration.settings.loops = loops;
    configuration.settings.data_dir = directory_;
    configuration.settings.listeners = {{"127.0.0.1", 0}};
    configuration.settings.management.enabled = configuration.settings.metrics.enabled = false;
    broker_ = std::make_unique<Broker>(std::move(configuration), ConfigurationSource{}, clock_);
    broker_->start();
    thread_ = std::thread([this] { broker_->run(); });
  }
  void stop() {
    broker_->take_signal(SIGTERM);
    thread_.join();
    broker_.reset();
  }
  static std::string make_directory() {
    std::string name = std::filesystem::temp_directory_path() / "leveret-broker-XXXXXX";
    if (mkdtemp(name.data()) == nullptr) std::abort();
    return name;
  }

  const std::string directory_ = make_directory();
  SystemClock clock_;
  std::unique_ptr<Broker> broker_;
  std::thread thread_;
};

}  // namespace leveret::server
