#include "server/core/auth/waiting.h"

#include <utility>

namespace leveret::server {

WaitLimit::Place::Place(WaitLimit& limit, std::string owner)
    : limit_(limit), owner_(std::move(owner)) {
  {
    const Lock lock(limit_.mutex_);
    const auto own = limit_.by_owner_.find(owner_);
    if (limit_.taken_ >= limit_.most_ ||
        (own != limit_.by_owner_.end() && own->second >= limit_.share_)) {
      throw LoginBusy(limit_.refusal_, limit_.may_retry_);
    }
    ++limit_.taken_;
    ++limit_.by_owner_[owner_];
  }
  waiting_.emplace();
}

WaitLimit::Place::~Place() {
  waiting_.reset();
  const Lock lock(limit_.mutex_);
  --limit_.taken_;
  if (--limit_.by_owner_[owner_] == 0) limit_.by_owner_.erase(owner_);
}

}  // namespace leveret::server
