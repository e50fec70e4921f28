#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <utility>

#include "server/runtime/loop/ask.h"

// How a thread that is no loop, such as a worker, has a loop do something and waits for it. What it
// gives may refer to its stack. Both throw std::runtime_error if the loops end before the answer.

namespace leveret::server {

// Waits for the result, and calls check() every 50 ms. That function throws to end the wait.
template <typename Result, typename Check>
Result await_future(std::future<Result>& future, const Check& check) {
  while (future.wait_for(std::chrono::milliseconds(50)) != std::future_status::ready) check();
  return future.get();
}

// Runs task(Loop&, done) on the loop, and returns when some loop has called done().
void wait_for_loop(Loop& loop, const std::function<void(Loop&, std::function<void()>)>& task);

// question(Loop&, Reply<Result>) must not touch what it refers to once it has replied.
template <typename Result, typename Question>
Result await_reply(Loop& loop, Question question) {
  Result answer{};
  wait_for_loop(loop, [&answer, question](Loop& there, const std::function<void()>& done) {
    question(there, Reply<Result>([&answer, done](Loop&, Result result) {
               answer = std::move(result);
               done();
             }));
  });
  return answer;
}

inline void call_on(Loop& loop, const Task& task) {
  wait_for_loop(loop, [&task](Loop& there, const std::function<void()>& done) {
    task(there);
    done();
  });
}

}  // namespace leveret::server
