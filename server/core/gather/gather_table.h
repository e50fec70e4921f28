#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <boost/intrusive/list.hpp>
#include <boost/intrusive/set.hpp>
#include <boost/unordered/unordered_flat_map.hpp>

#include "exchange/content/message_fields.h"
#include "server/core/counters/gather_counts.h"
#include "server/core/gather/gather.h"

namespace leveret::server {

struct GatherAnswer {
  std::shared_ptr<GatherRequester> requester;
  queue::MessageRef message;
};

// The open gathers of one event loop. It has no sockets and no clock: the caller passes requests,
// replies and the time, and delivers the answers. Opening a gather, adding a reply and ending a
// gather take constant time, or logarithmic time if the gathers have different timeouts.
//
// Not thread-safe. It must outlive the gathers that reserve() returns.
class GatherTable {
 public:
  // All tables of a broker share `usage`.
  explicit GatherTable(std::shared_ptr<GatherUsage> usage) : usage_(std::move(usage)) {}

  // Open gathers stay open if the limits become lower.
  void set_limits(const GatherLimits& limits) {
    limits_ = {limits.gathers, limits.bytes, limits.answer_bytes, limits_.vhosts};
  }

  // Returns a gather that counts against the limits until it is destroyed, but takes no replies
  // yet. Returns null if a limit is reached. `vhosts` is the number of vhosts of the broker.
  GatherPtr reserve(GatherRequest&& request, std::size_t vhosts = 1);
  // Starts the timeout. REQUIRES: `queues`, the number of queues that get the request, is not 0,
  // and no open gather has the same token.
  void open(GatherPtr gather, std::size_t queues, MonotonicMs now);
  // A gather is known only in the vhost of its requester.
  bool is_open(const GatherToken& token, std::string_view vhost) const;

  // Returns the answer if this reply ends its gather. A reply without a gather is counted as late.
  // So is the second reply of one queue to a gather with `all`.
  std::optional<GatherAnswer> add_reply(const GatherToken& token, std::string_view vhost,
                                        const queue::MessageRef& reply);
  std::optional<MonotonicMs> next_deadline() const;
  // Ends the gather with the earliest deadline, if that is `now` or earlier.
  std::optional<GatherAnswer> expire_one(MonotonicMs now);
  // Checks up to `most` gathers, in rotation, and ends those without an answer whose requester is
  // gone.
  void drop_abandoned(std::size_t most, const std::function<bool(GatherRequester&)>& is_gone);
  // The caller could not deliver an answer.
  void count_dropped_answer() { ++counts_.dropped_answers; }
  // Frees the working memory that a large reply has left.
  void shrink() { fields_.shrink(); }

  std::size_t size() const { return by_token_.size(); }
  GatherCounts counts() const;

 private:
  // Only random tokens are stored, so their first bytes make a good hash.
  struct TokenHash {
    std::size_t operator()(const GatherToken& token) const {
      std::size_t hash = 0;
      std::memcpy(&hash, token.data(), sizeof hash);
      return hash;
    }
  };
  struct EarlierDeadline {
    bool operator()(const Gather& a, const Gather& b) const { return a.deadline() < b.deadline(); }
  };
  using ByToken = boost::unordered_flat_map<GatherToken, GatherPtr, TokenHash>;

  GatherAnswer finish(ByToken::iterator at);
  void erase(ByToken::iterator at);

  const std::shared_ptr<GatherUsage> usage_;
  std::map<std::string, std::shared_ptr<GatherAmount>> vhost_usages_;
  GatherLimits limits_;
  GatherCounts counts_;
  // The owner is declared first, so that the two indexes are destroyed before the gathers.
  ByToken by_token_;
  boost::intrusive::multiset<Gather, boost::intrusive::compare<EarlierDeadline>> by_deadline_;
  boost::intrusive::list<Gather> rotation_;
  // Working memory.
  exchange::MessageFields fields_;
  std::string headers_;
};

}  // namespace leveret::server
