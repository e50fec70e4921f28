#include "server/runtime/loop/call.h"

#include <future>
#include <memory>

namespace leveret::server {

void wait_for_loop(Loop& loop, const std::function<void(Loop&, std::function<void()>)>& task) {
  auto promise = std::make_shared<std::promise<void>>();
  std::future<void> answer = promise->get_future();
  loop.post([task, promise = std::move(promise)](Loop& there) {
    task(there, [promise] { promise->set_value(); });
  });
  const auto check = [&loop] {
    if (loop.loops().ended()) throw std::runtime_error("the broker is shutting down");
  };
  check();
  await_future(answer, check);
}

}  // namespace leveret::server
