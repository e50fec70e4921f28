#include "queue/containers/deduplication.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "protocol/deduplication_value.h"
#include "queue/message/message_view.h"

namespace leveret::queue {

bool Deduplication::enter(const Message& message, MessageSeq seq, bool needs_persistent) {
  std::optional<std::string> value = protocol::deduplication_value(headers_of(message));
  if (!value) return true;
  const auto at = values_.try_emplace(std::move(*value)).first;
  const std::uint32_t& originals = needs_persistent ? at->second.persistent : at->second.all;
  if (originals == 0 && add_missing_ && add_missing_()) add_missing_ = nullptr;
  const auto is_original = [&](MessageSeq moving) {
    const auto holder = by_seq_.find(moving.value);
    return holder != by_seq_.end() && holder->second.value == at &&
           (holder->second.persistent || !needs_persistent);
  };
  if (originals > 0 && std::cmp_greater(originals, std::ranges::count_if(moving_, is_original)))
    return false;
  hold(at, message, seq);
  return true;
}

void Deduplication::add(const Message& message, MessageSeq seq) {
  if (by_seq_.contains(seq.value)) return;
  std::optional<std::string> value = protocol::deduplication_value(headers_of(message));
  if (!value) return;
  hold(values_.try_emplace(std::move(*value)).first, message, seq);
}

void Deduplication::hold(Values::iterator value, const Message& message, MessageSeq seq) {
  ++value->second.all;
  if (message.persistent()) ++value->second.persistent;
  by_seq_.emplace(seq.value, Holder{value, message.persistent()});
}

void Deduplication::remove(MessageSeq seq) {
  const auto at = by_seq_.find(seq.value);
  if (at == by_seq_.end()) return;
  const auto [value, persistent] = at->second;
  if (persistent) --value->second.persistent;
  if (--value->second.all == 0) values_.erase(value);
  by_seq_.erase(at);
}

}  // namespace leveret::queue
