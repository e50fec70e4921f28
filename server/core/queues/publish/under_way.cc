#include "server/core/queues/publish/under_way.h"

namespace leveret::server {

std::uint64_t UnderWay::begin() {
  numbers_.insert(numbers_.end(), ++last_);
  return last_;
}

void UnderWay::end(std::uint64_t number) {
  numbers_.erase(number);
  while (!waiting_.empty() && (numbers_.empty() || *numbers_.begin() > waiting_.front().first)) {
    const auto then = std::move(waiting_.front().second);
    waiting_.pop_front();
    then();
  }
}

void UnderWay::when_ended(std::function<void()> then) {
  if (numbers_.empty()) return then();
  waiting_.emplace_back(last_, std::move(then));
}

}  // namespace leveret::server
