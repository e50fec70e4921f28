#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "server/links/transfer/link_context.h"

namespace leveret::server {

// Keeps checking that the maker of a link may do what the link does. The auth service is asked on
// a worker, and the previous result applies until it answers. Used on the link's loop.
class RightsWatch {
 public:
  // `context` must outlive this object.
  explicit RightsWatch(const LinkContext& context) : context_(context) {}

  // Users or permissions may have changed. Any thread.
  void note_change();
  // Checks again if that is due. True: the link has to close its connections.
  bool review();
  // False also before the first result.
  bool allows() const { return last_ && last_->refusal.empty(); }
  // Empty: there is none.
  std::string refusal() const { return last_ ? last_->refusal : ""; }

 private:
  struct Check {
    void run(const std::vector<ShovelRights>& makers, const config::ShovelSettings& settings);

    std::atomic<bool> done{false};
    std::string granted;  // see ShovelRights::check()
    std::string refusal;
    bool is_unanswered = false;  // the refusal only says that the auth service gave no answer
  };

  void begin_check();

  const LinkContext& context_;
  std::atomic<bool> changed_{false};
  bool asks_auth_service_ = false;
  bool may_expire_ = false;
  LinkTime check_at_;
  std::shared_ptr<Check> running_, last_;
};

}  // namespace leveret::server
