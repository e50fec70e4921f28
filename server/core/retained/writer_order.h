#pragma once

#include <functional>
#include <map>
#include <string_view>
#include <vector>

#include "server/core/retained/topic_claims.h"

namespace leveret::server {
class Loop;
}  // namespace leveret::server

namespace leveret::server::retained {

// Gives the retained messages of a topic the same order in the store and in every queue. Mail from
// one loop stays in order, so it is enough that only one loop at a time has such messages under
// way.
//
// Home loop: that of the RetainedMessages which owns it.
class WriterOrder {
 public:
  WriterOrder(Loop& loop, TopicClaims& claims);

  // True: the caller may store and route a retained message before it returns to the loop.
  // False: retry() runs later. A claim that it makes at once, or by mail to this loop, succeeds.
  bool claim(std::string_view vhost, std::string_view routing_key, std::function<void()> retry);
  // False: every retained message that was published so far has reached its queues.
  bool has_messages_under_way() const;
  // Runs then() when this loop and all others have handled the mail that they have sent each other.
  void fence(std::function<void()> then);

 private:
  void end_round_later();
  void end_round();
  void take_over(TopicClaims::Key key);

  Loop& loop_;
  TopicClaims& claims_;
  TopicClaims::Round round_;
  std::map<TopicClaims::Key, std::vector<std::function<void()>>> retries_;
  bool has_timer_ = false;
};

}  // namespace leveret::server::retained
