#pragma once

#include <algorithm>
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

#include <boost/asio/post.hpp>

#include "server/broker.h"
#include "server/loop/loop.h"
#include "server/loop/system_clock.h"
#include "server/queues/queue_host.h"

namespace leveret::server {

// A broker in this process, on a port of the kernel's choice.
class RunningBroker {
 public:
  using Prepare = std::function<void(const std::string& directory)>;

  // `prepare` gets the data directory before the broker opens it.
  explicit RunningBroker(std::uint16_t loops, const Prepare& prepare = nullptr) {
    if (prepare) prepare(directory_);
    config::Configuration configuration = config::load_yaml("", "test");
    configuration.settings.loops = loops;
    configuration.settings.data_dir = directory_;
    configuration.settings.listeners = {{"127.0.0.1", 0}};
    broker_ = std::make_unique<Broker>(std::move(configuration), ConfigurationSource{}, clock_);
    broker_->start();
    thread_ = std::thread([this] { broker_->run(); });
  }
  ~RunningBroker() {
    boost::asio::post(broker_->loop(broker_->loop_count()).io(),
                      [this] { broker_->request_stop(); });
    thread_.join();
    broker_.reset();
    std::filesystem::remove_all(directory_);
  }

  std::uint16_t loops() const { return broker_->loop_count(); }
  // Runs it on that loop, the control loop if it is loops(), and waits.
  void run_on(std::uint16_t index, const std::function<void(Loop&)>& task) {
    std::promise<void> done;
    std::vector<Mail> mail;
    mail.emplace_back(Task([&](Loop& loop) {
      task(loop);
      done.set_value();
    }));
    broker_->loop(index).deliver(std::move(mail));
    done.get_future().wait();
  }
  std::size_t queues_on(std::uint16_t index) {
    std::size_t count = 0;
    run_on(index, [&count](Loop& home) {
      count =
          static_cast<std::size_t>(std::count_if(home.queues().begin(), home.queues().end(),
                                                 [](const auto& host) { return host != nullptr; }));
    });
    return count;
  }
  std::uint16_t port() const {
    const std::string address = broker_->addresses().at(0);
    return static_cast<std::uint16_t>(std::stoi(address.substr(address.rfind(':') + 1)));
  }

 private:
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
