#include "server/links/shovels/link.h"

#include <algorithm>
#include <exception>
#include <system_error>
#include <utility>

#include "protocol/base/thread.h"

namespace leveret::server {
namespace {

constexpr std::chrono::milliseconds kReconnectDelayMax = std::chrono::seconds(10);

}  // namespace

ShovelLink::ShovelLink(const char* name, const std::vector<Url>& uris,
                       std::chrono::milliseconds first_delay, Open open)
    : name_(name),
      uris_(uris),
      first_delay_(first_delay),
      open_(std::move(open)),
      delay_(first_delay) {}

bool ShovelLink::connect() {
  if (client_ || std::chrono::steady_clock::now() < retry_at_) return false;
  if (!attempt_.valid()) {
    std::packaged_task<Attempt()> task([this, first = current_] { return try_uris(first); });
    std::future<Attempt> result = task.get_future();
    give_up_ = false;
    try {
      thread_ = start_thread("shovel-connect", std::move(task));
      attempt_ = std::move(result);
    } catch (const std::system_error& error) {
      fail(std::string("cannot start a thread: ") + error.what());
    }
    return false;
  }
  if (attempt_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return false;
  thread_.join();
  Attempt attempt = attempt_.get();
  if (!attempt.client) {
    problem_ = std::move(attempt.problem);
    back_off();
    return false;
  }
  client_.emplace(std::move(*attempt.client));
  current_ = attempt.uri;
  connected_at_ = std::chrono::steady_clock::now();
  return true;
}

ShovelLink::Attempt ShovelLink::try_uris(std::size_t first) const {
  Attempt attempt;
  for (std::size_t i = 0; i < uris_.size() && !attempt.client && !give_up_; ++i) {
    attempt.uri = (first + i) % uris_.size();
    try {
      attempt.client.emplace(open_(uris_[attempt.uri], give_up_));
    } catch (const std::exception& error) {
      attempt.problem += (i == 0 ? "" : "; ") + describe(uris_[attempt.uri], error.what());
    }
  }
  return attempt;
}

std::string ShovelLink::describe(const Url& uri, const std::string& why) const {
  return std::string(name_) + " " + uri.shown() + ": " + why;
}

void ShovelLink::fail(const std::string& why) {
  if (client_ && std::chrono::steady_clock::now() - connected_at_ > kReconnectDelayMax)
    delay_ = first_delay_;
  problem_ = describe(uri(), why);
  close();
  current_ = (current_ + 1) % uris_.size();
  back_off();
}

void ShovelLink::back_off() {
  retry_at_ = std::chrono::steady_clock::now() + delay_;
  delay_ = std::max(first_delay_, std::min(2 * delay_, kReconnectDelayMax));
}

void ShovelLink::close(std::chrono::milliseconds time) {
  if (attempt_.valid()) {
    give_up_ = true;
    thread_.join();
    attempt_ = {};
  }
  if (client_) client_->try_close(time);
  client_.reset();
}

void ShovelLink::note_working() {
  problem_.clear();
  delay_ = first_delay_;
}

}  // namespace leveret::server
