#include "server/core/gather/gather_table.h"

#include <algorithm>

#include "protocol/base/assert.h"

namespace leveret::server {

GatherPtr GatherTable::reserve(GatherRequest&& request, std::size_t vhosts) {
  limits_.vhosts = std::max<std::size_t>(vhosts, 1);
  if (GatherRequester& requester = *request.requester; !requester.vhost_usage) {
    // Forget deleted vhosts. Open gathers keep their counters alive.
    if (vhost_usages_.size() > 2 * vhosts) vhost_usages_.clear();
    std::shared_ptr<GatherAmount>& known = vhost_usages_[requester.vhost];
    if (!known) known = usage_->of_vhost(requester.vhost);
    requester.vhost_usage = known;
  }
  auto gather = std::make_unique<Gather>(std::move(request), *usage_);
  if (gather->reserve(limits_)) return gather;
  ++counts_.refused;
  return nullptr;
}

void GatherTable::open(GatherPtr gather, std::size_t queues, MonotonicMs now) {
  Gather& opened = *gather;
  opened.start(queues, now);
  const bool is_new = by_token_.try_emplace(opened.request().token, std::move(gather)).second;
  LEVERET_ASSERT(is_new);
  // With equal timeouts the new deadline is the latest, and the hint saves the search.
  by_deadline_.insert(by_deadline_.end(), opened);
  rotation_.push_back(opened);
  ++counts_.started;
}

bool GatherTable::is_open(const GatherToken& token, std::string_view vhost) const {
  const auto at = by_token_.find(token);
  return at != by_token_.end() && at->second->request().requester->vhost == vhost;
}

std::optional<GatherAnswer> GatherTable::add_reply(const GatherToken& token, std::string_view vhost,
                                                   const queue::MessageRef& reply) {
  const auto at = by_token_.find(token);
  if (at == by_token_.end() || at->second->request().requester->vhost != vhost ||
      !at->second->note_responder(*reply)) {
    ++counts_.late_replies;
    return std::nullopt;
  }
  if (at->second->add(reply, limits_, fields_)) return std::nullopt;
  ++(at->second->is_complete() ? counts_.completed : counts_.truncated);
  return finish(at);
}

std::optional<MonotonicMs> GatherTable::next_deadline() const {
  return by_deadline_.empty() ? std::nullopt : std::optional(by_deadline_.begin()->deadline());
}

std::optional<GatherAnswer> GatherTable::expire_one(MonotonicMs now) {
  if (by_deadline_.empty() || by_deadline_.begin()->deadline() > now) return std::nullopt;
  ++counts_.timed_out;
  return finish(by_token_.find(by_deadline_.begin()->request().token));
}

void GatherTable::drop_abandoned(std::size_t most,
                                 const std::function<bool(GatherRequester&)>& is_gone) {
  for (std::size_t left = std::min(most, size()); left > 0; --left) {
    Gather& gather = rotation_.front();
    if (is_gone(*gather.request().requester)) {
      ++counts_.abandoned;
      erase(by_token_.find(gather.request().token));
    } else {
      rotation_.pop_front();
      rotation_.push_back(gather);
    }
  }
}

GatherCounts GatherTable::counts() const {
  GatherCounts result = counts_;
  result.open = size();
  result.memory_bytes = usage_->bytes.load(std::memory_order_relaxed);
  return result;
}

GatherAnswer GatherTable::finish(ByToken::iterator at) {
  GatherAnswer answer{at->second->request().requester, at->second->take_answer(&headers_)};
  erase(at);
  return answer;
}

void GatherTable::erase(ByToken::iterator at) {
  by_deadline_.erase(by_deadline_.iterator_to(*at->second));
  rotation_.erase(rotation_.iterator_to(*at->second));
  by_token_.erase(at);
}

}  // namespace leveret::server
