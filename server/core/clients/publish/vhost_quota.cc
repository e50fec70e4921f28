#include "server/core/clients/publish/vhost_quota.h"

#include <algorithm>
#include <fmt/format.h>
#include <utility>

#include "server/core/clients/connection.h"
#include "server/core/queues/home_queues.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

VhostQuota::VhostQuota(Loop& loop, std::string vhost, ByteLimit limit)
    : loop_(loop), vhost_(std::move(vhost)), limit_(std::move(limit)) {}

std::string VhostQuota::reason() const {
  loop_.assert_home();
  // The reason is a short string.
  constexpr std::size_t kNameBytesMax = 160;
  return fmt::format("{} has reached its limit max_bytes of {} bytes",
                     vhost_.size() > kNameBytesMax ? "the vhost" : "vhost '" + vhost_ + "'",
                     limit_.max_bytes);
}

void VhostQuota::add(ConnectionId connection) {
  loop_.assert_home();
  if (connections_.size() > connections_max_) forget_closed();
  connections_.insert(connection);
}

void VhostQuota::forget_closed() {
  std::erase_if(connections_,
                [this](ConnectionId id) { return connections_of(loop_).find(id) == nullptr; });
  connections_max_ = 2 * connections_.size();
}

void VhostQuota::notify_connections() {
  for (const ConnectionId id : std::vector(connections_.begin(), connections_.end())) {
    if (Connection* connection = connections_of(loop_).find(id)) connection->on_alarm_changed();
  }
}

void VhostQuota::review() {
  loop_.assert_home();
  constexpr MonotonicMs kWarningGapMs = 60'000;
  if (!is_counted_) return begin_count();
  const std::int64_t now = bytes();
  if (is_full_ == (now >= limit_.max_bytes)) return;
  is_full_ = !is_full_;
  bytes_when_full_ = now;
  if (!is_full_) ++round_;
  if (is_full_ && loop_.index() == 0 && loop_.now() >= next_warning_at_) {
    next_warning_at_ = loop_.now() + kWarningGapMs;
    log_of(LogArea::kConnection)
        .warn("{}, so its publishers are blocked; consume or purge messages, or raise the limit",
              reason());
  }
  notify_connections();
}

bool VhostQuota::has_room_below(std::int64_t bound) {
  loop_.assert_home();
  const std::int64_t room = bound - bytes();
  if (!is_counted_ || room <= 0) return false;
  const std::int64_t share = room / loop_.loops().count();
  // An early count usually ends before anybody has to wait for it.
  if (uncounted_ > share / 2) begin_count();
  return uncounted_ <= share;
}

void VhostQuota::await_count(ConnectionId connection) {
  loop_.assert_home();
  waiting_.push_back(connection);
  begin_count();
}

void VhostQuota::begin_count() {
  if (answers_left_ > 0) return;
  answers_left_ = loop_.loops().count();
  const auto answer = [self = weak_from_this(), counted = uncounted_](Loop&) {
    const auto quota = self.lock();
    if (quota && --quota->answers_left_ == 0) quota->end_count(counted);
  };
  loop_.loops().send_to_all(loop_, [answer, back = loop_.index()](Loop& other) {
    queues_of(other).vhost_bytes().recount();
    other.send(back, Task(answer));
  });
}

void VhostQuota::end_count(std::int64_t counted) {
  uncounted_ -= counted;
  // If a loop has not heard of the limit yet, the next review() counts again.
  if (limit_.account->loops < loop_.loops().count()) return;
  const bool is_first = !std::exchange(is_counted_, true);
  ++round_;
  review();
  if (is_first && !is_full_) notify_connections();
  for (const ConnectionId id : std::exchange(waiting_, {})) {
    if (Connection* connection = connections_of(loop_).find(id)) connection->go_on_later();
  }
}

}  // namespace leveret::server
