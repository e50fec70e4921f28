#include "server/core/retained/writer_order.h"

#include <cstdint>
#include <memory>
#include <utility>

#include "server/core/retained/retained_messages.h"
#include "server/runtime/loop/ask.h"

namespace leveret::server::retained {

WriterOrder::WriterOrder(Loop& loop, TopicClaims& claims)
    : loop_(loop), claims_(claims), round_{loop.index()} {}

bool WriterOrder::claim(std::string_view vhost, std::string_view routing_key,
                        std::function<void()> retry) {
  loop_.assert_home();
  if (loop_.loops().count() == 1) return true;
  const std::hash<std::string_view> hash;
  const TopicClaims::Key key = hash(vhost) * 31 + hash(routing_key);
  std::uint16_t holder = 0;
  if (claims_.claim(key, &round_, &holder)) {
    end_round_later();
    return true;
  }
  retries_[key].push_back(std::move(retry));
  loop_.send(holder, Task([](Loop& there) { retained_of(there).order().end_round(); }));
  return false;
}

bool WriterOrder::has_messages_under_way() const {
  loop_.assert_home();
  return !claims_.empty();
}

void WriterOrder::fence(std::function<void()> then) {
  loop_.assert_home();
  round_trip_to_all(loop_, [then = std::move(then)](Loop&) { then(); });
}

// The end of a round wakes all loops, so it is rare unless somebody waits for it.
void WriterOrder::end_round_later() {
  constexpr MonotonicMs kRoundMs = 100;
  if (std::exchange(has_timer_, true)) return;
  loop_.call_at(loop_.now() + kRoundMs, [this](Loop&) {
    has_timer_ = false;
    end_round();
  });
}

void WriterOrder::end_round() {
  if (round_.keys.empty()) return;
  const auto ended =
      std::make_shared<TopicClaims::Round>(std::exchange(round_, {round_.loop, round_.number + 1}));
  fence([this, ended] {
    for (const TopicClaims::Handover& next : claims_.release(*ended)) {
      loop_.send(next.loop, Task([key = next.key](Loop& there) {
                   retained_of(there).order().take_over(key);
                 }));
    }
  });
}

void WriterOrder::take_over(TopicClaims::Key key) {
  const auto waiting = retries_.extract(key);
  for (const auto& retry : waiting.mapped()) retry();
  loop_.send(loop_.index(), Task([this, key](Loop&) {
               claims_.adopt(key, &round_) ? end_round() : end_round_later();
             }));
}

}  // namespace leveret::server::retained
