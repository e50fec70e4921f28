#include "server/core/retained/retained_messages.h"

#include <utility>

#include "server/core/retained/retained_store.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {
namespace retained {
namespace {

// Wraps a callback for the store's thread. The wrapper gives the callback away, so that what it
// has captured is destroyed on its own loop.
template <typename Result>
std::function<void(Result)> posted_to(Loop& loop, std::function<void(Result)> callback) {
  return [&loop, held = std::move(callback)](Result result) mutable {
    loop.post([given = std::exchange(held, nullptr), value = std::move(result)](Loop&) mutable {
      given(std::move(value));
    });
  };
}

}  // namespace
}  // namespace retained

RetainedMessages& retained_of(Loop& loop) {
  return loop.part<RetainedMessages>();
}

RetainedMessages::RetainedMessages(Loop& loop, RetainedStore& store)
    : loop_(loop), store_(store), order_(loop, store.claims()) {}

void RetainedMessages::put(std::string_view vhost, std::string_view topic,
                           queue::MessageRef message, std::uint8_t qos, PutDone done,
                           std::string_view alias) {
  loop_.assert_home();
  if (done) done = retained::posted_to(loop_, std::move(done));
  store_.put(vhost, topic, std::move(message), qos, std::move(done), alias);
}

bool RetainedMessages::is_empty(std::string_view vhost) const {
  loop_.assert_home();
  return store_.is_empty(vhost);
}

std::uint64_t RetainedMessages::last_change() const {
  loop_.assert_home();
  return store_.last_change();
}

bool RetainedMessages::is_since_start(std::uint64_t change) const {
  loop_.assert_home();
  return store_.is_since_start(change);
}

void RetainedMessages::find(std::vector<RetainedQuery> queries, std::uint64_t change, Found found) {
  loop_.assert_home();
  store_.find_each(std::move(queries), change, retained::posted_to(loop_, std::move(found)));
}

bool RetainedMessages::is_congested() const {
  loop_.assert_home();
  return store_.is_congested();
}

void RetainedMessages::when_ready(std::function<void()> ready) {
  loop_.assert_home();
  store_.flush(retained::posted_to<RetainResult>(
      loop_, [ready = std::move(ready)](RetainResult) { ready(); }));
}

}  // namespace leveret::server
