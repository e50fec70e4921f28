#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <boost/intrusive/list_hook.hpp>
#include <boost/intrusive/set_hook.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

#include "protocol/base/clock.h"
#include "queue/message/message.h"
#include "server/core/gather/gather_address.h"
#include "server/core/gather/gather_budget.h"
#include "server/core/gather/gather_options.h"
#include "server/core/gather/reply_score.h"

namespace leveret::server {

// Where answers go. The gathers of one publisher share this object while its reply_to is the same.
struct GatherRequester {
  std::string vhost;
  std::string reply_to;
  std::shared_ptr<GatherAmount> vhost_usage = {};  // set by GatherTable::reserve()
};

struct GatherRequest {
  GatherToken token{};
  GatherOptions options;
  std::shared_ptr<GatherRequester> requester;
  std::optional<std::string> correlation_id;
  bool persistent = false;
  // For a mandatory request: its encoded properties as the client sent them, for basic.return.
  std::string sent_properties;
};

// One request and the replies that it has got so far. It is linked into the containers of a
// GatherTable by its base classes.
//
// Used on the loop of its table.
class Gather : public boost::intrusive::set_base_hook<>, public boost::intrusive::list_base_hook<> {
 public:
  Gather(GatherRequest&& request, GatherUsage& usage)
      : request_(std::move(request)),
        count_charge_(usage.gathers, request_.requester->vhost_usage->gathers),
        byte_charge_(usage.bytes, request_.requester->vhost_usage->bytes) {}

  const GatherRequest& request() const { return request_; }
  MonotonicMs deadline() const { return deadline_; }
  bool is_complete() const { return received_ == expected_; }

  // Charges the request. Returns false if it does not fit the limits.
  bool reserve(const GatherLimits& limits);
  // REQUIRES: `queues`, the number of queues that get the request, is not 0.
  void start(std::size_t queues, MonotonicMs now);
  // Notes the queue that the reply's address names. Returns false if that queue has replied before.
  bool note_responder(const queue::Message& reply);
  // Returns false if the gather has to end now, because it is complete or has reached a limit. A
  // reply is left out only if the array would exceed its size limit. `fields` is working memory.
  bool add(const queue::MessageRef& reply, const GatherLimits& limits,
           exchange::MessageFields& fields);
  // Builds the message for the requester. It may be called once. `headers` is working memory.
  queue::MessageRef take_answer(std::string* headers);

 private:
  bool add_to_array(const queue::Message& reply, const GatherLimits& limits);
  std::uint64_t bytes() const;

  GatherRequest request_;
  GatherCharge count_charge_;
  GatherCharge byte_charge_;
  MonotonicMs deadline_ = 0;
  std::uint32_t expected_ = 0;
  std::uint32_t received_ = 0;
  boost::unordered_flat_set<GatherResponder> responders_;
  std::string array_;  // without the closing bracket; empty before the first reply
  queue::MessageRef chosen_;
  ReplyScore score_;  // of chosen_
};

using GatherPtr = std::unique_ptr<Gather>;

// Returns a request that no queue took as its client sent it, for basic.return. REQUIRES: the
// request is mandatory, and the gather has not started.
queue::MessageRef request_as_sent(const Gather& gather, const queue::Message& message);

}  // namespace leveret::server
