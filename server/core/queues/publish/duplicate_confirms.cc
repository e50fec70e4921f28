#include "server/core/queues/publish/duplicate_confirms.h"

#include <cstdint>
#include <set>
#include <utility>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/runtime/loop/ask.h"

namespace leveret::server {

void DuplicateConfirms::send_after_originals(const PublishedMail& mail) {
  loop_.assert_home();
  after_originals([this, mail] { journal_of(loop_).send_when_durable(mail); });
}

void DuplicateConfirms::after_originals(std::function<void()> then) {
  loop_.assert_home();
  if (loop_.loops().count() == 1 && !claiming_.any()) return then();
  for_next_round_.push_back(std::move(then));
  if (in_round_.empty()) begin_round();
}

// Messages between two loops keep their order, and none leaves a loop before the records of that
// iteration are written. A loop that has an answer from all others therefore knows that its
// earlier publishes are in the journal, or in its own next write.
void DuplicateConfirms::begin_round() {
  in_round_.swap(for_next_round_);
  std::set<std::uint16_t> all;
  for (std::uint16_t i = 0; i < loop_.loops().count(); ++i) all.insert(i);
  const auto await_own_publishes = [](Loop& there, const Reply<Done>& reply) {
    round_trip_to_all(there, [reply](Loop& same) {
      queues_of(same).duplicate_confirms().claiming().when_ended(
          [&same, reply] { reply(same, {}); });
    });
  };
  ask_each<Done>(loop_, all, await_own_publishes, [this](Loop&, const auto&) { end_round(); });
}

void DuplicateConfirms::end_round() {
  const std::vector<std::function<void()>> ready = std::exchange(in_round_, {});
  if (!for_next_round_.empty()) begin_round();
  for (const auto& then : ready) then();
}

}  // namespace leveret::server
