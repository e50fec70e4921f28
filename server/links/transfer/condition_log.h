#pragma once

#include <string>

#include "server/links/transfer/transfer.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

// Logs the changes of a link's condition. A slow destination makes a link alternate between running
// and blocked, which is logged once a minute. A failure that lasts is logged once.
class ConditionLog {
 public:
  explicit ConditionLog(LogArea area) : area_(area) {}

  // `subject` names the link. `is_expected`: a reason is not a failure.
  void note(const std::string& subject, const Transfer::Condition& condition,
            bool is_expected = false);

 private:
  const LogArea area_;
  std::string logged_reason_;
  LinkTime logged_at_;
  bool logged_running_ = false;
};

}  // namespace leveret::server
