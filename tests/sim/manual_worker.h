#pragma once

#include <deque>
#include <functional>
#include <utility>

#include "queue/store/disk/worker.h"

namespace leveret::sim {

// Runs a job when it is told to.
class ManualWorker final : public queue::store::Worker {
 public:
  void post(std::function<void()> job) override { jobs_.push_back(std::move(job)); }
  void post_first(std::function<void()> job) override { first_jobs_.push_back(std::move(job)); }
  bool idle() const { return jobs_.empty() && first_jobs_.empty(); }
  void run_one() {
    if (idle()) return;
    auto& jobs = first_jobs_.empty() ? jobs_ : first_jobs_;
    const auto job = std::move(jobs.front());
    jobs.pop_front();
    job();
  }

 private:
  std::deque<std::function<void()>> first_jobs_;
  std::deque<std::function<void()>> jobs_;
};

}  // namespace leveret::sim
