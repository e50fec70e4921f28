#pragma once

#include <string>

#include "server/links/shovels/transfer.h"

namespace leveret::server {

// Logs the changes of a link's condition. A slow destination makes a link alternate between running
// and blocked, which is logged once a minute. A failure that lasts is logged once.
class ConditionLog {
 public:
  // `subject` names the link. `is_expected`: a reason is not a failure.
  void note(const std::string& subject, const Transfer::Condition& condition, bool is_expected = false);

 private:
  std::string logged_reason_;
  LinkTime logged_at_;
  bool logged_running_ = false;
};

}  // namespace leveret::server
