#include "server/ha/cluster/leadership.h"

#include <algorithm>
#include <utility>

#include "server/ha/cluster/free_space.h"
#include "server/ha/cluster/membership.h"
#include "server/ha/cluster/store_formats.h"

namespace leveret::cluster {

Leadership::Leadership(NodeContext& node, Callbacks callbacks)
    : node_(node),
      callbacks_(std::move(callbacks)),
      term_(node.consensus->state().term),
      disk_(std::make_shared<ClusterDisk>(
          node.env.disk, node.env.sizes, node.hard_state.beyond_repair,
          ClusterDisk::Callbacks{[this] { node_.env.post(callbacks_.changed); },
                                 callbacks_.pass_time})) {
  share_free_space();
}

void Leadership::set_serving(bool serving) {
  is_serving_ = serving && end_reason_.empty();
  if (is_serving_) node_.needed_format = disk_->needed_format();
  callbacks_.serving_changed();
}

void Leadership::advance(bool proposes_all) {
  if (has_ended_) return;
  const Consensus& consensus = *node_.consensus;
  // These two checks fence the broker: in another term, the same indexes belong to other entries.
  if (consensus.state().term != term_) return end("another node has taken over");
  if (!consensus.is_leader()) return end("no majority answers");
  if (handover_deadline_ && node_.now() >= *handover_deadline_) return end("");
  step_down_if_damaged();
  propose_batches(proposes_all);
  if (const auto position = pop_up_to(uncommitted_, consensus.state().commit))
    disk_->committed(*position);
  if (const auto position = pop_up_to(unapplied_, node_.replica.applied().log_id.index))
    disk_->applied(*position);
  if (disk_->waits_for_apply()) node_.replica.apply_deferred();
}

// The damage is stored before the handover, because the next process must not lead with it.
void Leadership::step_down_if_damaged() {
  if (!end_reason_.empty()) return;
  if (const auto file = disk_->damaged()) {
    end_reason_ = "it has a damaged file";
    callbacks_.damaged(*file, [this] { hand_over("", ""); });
  } else if (!node_.replica.difference().empty()) {
    end_reason_ = "its files differ from those of the cluster";
    disk_->close();
    node_.replica.apply_and_checkpoint([this] { node_.env.post([this] { hand_over("", ""); }); });
  }
}

// A large batch is proposed one window at a time. Writing it at once would look like a hung disk.
void Leadership::propose_batches(bool proposes_all) {
  Consensus& consensus = *node_.consensus;
  const replication::EntryLog& log = node_.replica.log();
  while (consensus.may_propose() && log.bytes_after(log.durable()) <= node_.env.sizes.window) {
    if (unproposed_.empty()) {
      const auto batch = disk_->take(proposes_all);
      if (!batch) return;
      unproposed_.assign(batch->entries.begin(), batch->entries.end());
      const BatchEnd batch_end{log.last().index + batch->entries.size(), batch->end};
      uncommitted_.push_back(batch_end);
      unapplied_.push_back(batch_end);
    }
    consensus.propose(std::move(unproposed_.front()));
    unproposed_.pop_front();
  }
}

std::optional<ClusterDisk::Position> Leadership::pop_up_to(std::deque<BatchEnd>& batches,
                                                           std::uint64_t index) {
  std::optional<ClusterDisk::Position> position;
  while (!batches.empty() && batches.front().index <= index) {
    position = batches.front().position;
    batches.pop_front();
  }
  return position;
}

void Leadership::end(const std::string& why) {
  disk_->close();
  has_ended_ = true;
  set_serving(false);
  callbacks_.ended(end_reason_.empty() ? why : end_reason_);
}

void Leadership::hand_over(const std::string& name, const std::string& why) {
  if (!node_.consensus || has_ended_ || handover_deadline_) return;
  disk_->close();
  if (end_reason_.empty()) end_reason_ = why;
  set_serving(false);
  const Member* successor = find_successor(node_, name);
  if (successor == nullptr) successor = find_successor(node_, "");
  handover_deadline_ = node_.now();
  if (successor != nullptr) {
    *handover_deadline_ += node_.settings.election_timeout_ms;
    node_.consensus->transfer(successor->id);
  }
  callbacks_.changed();
}

void Leadership::tick() {
  share_store_format();
  share_free_space();
  report_lost_followers();
  watch_preferred_node();
  watch_own_space();
  if (!node_.consensus->state().changes_members && unproposed_.empty()) update_members(node_);
}

void Leadership::share_store_format() {
  disk_->set_format_limit(common_format(node_));
  if (is_serving_) node_.needed_format = disk_->needed_format();
}

void Leadership::share_free_space() {
  disk_->set_free_bytes(free_bytes_of_majority(node_));
  warn_about_full_followers(node_);
}

// A follower closes its clients 300 ms after two election timeouts of silence. The leader waits a
// little longer, so that it drops no client that is still connected.
void Leadership::report_lost_followers() {
  constexpr MonotonicMs kMarginMs = 700;
  constexpr MonotonicMs kEveryMs = 100;
  const MonotonicMs now = node_.now();
  if (now < report_lost_at_) return;
  // After a pause of this process, the followers' messages have not been read yet.
  const bool was_paused = now > report_lost_at_ + 2 * kEveryMs;
  report_lost_at_ = now + kEveryMs;
  if (was_paused) return;
  for (const Member& member : node_.consensus->members().all) {
    const Peer* peer = node_.peers.last_of(member.id);
    if (peer != nullptr &&
        now - peer->heard_at > 2 * node_.settings.election_timeout_ms + kMarginMs)
      callbacks_.follower_lost(member);
  }
}

void Leadership::watch_preferred_node() {
  constexpr MonotonicMs kHealthyMs = 60'000;
  const std::string& preferred = node_.preferred;
  const Member* member = node_.consensus->members().find(preferred);
  const Peer* peer = member == nullptr ? nullptr : node_.peers.find(member->id);
  // The other node must prefer itself too. Two nodes that prefer each other would hand over
  // forever.
  if (peer == nullptr || !member->votes || !is_up_to_date(node_, *member) ||
      peer->status.preferred != preferred) {
    preferred_since_.reset();
    return;
  }
  if (!preferred_since_ || preferred_incarnation_ != peer->status.incarnation) {
    preferred_since_ = node_.now();
    preferred_incarnation_ = peer->status.incarnation;
  }
  if (!is_serving_ || node_.now() - *preferred_since_ < kHealthyMs) return;
  preferred_since_.reset();
  callbacks_.handover_wanted({WantedHandover::Cause::kPreferred, preferred});
}

void Leadership::watch_own_space() {
  // A checkpoint or another program may give the space back in a moment.
  constexpr MonotonicMs kLastingMs = 3000;
  const Member* successor =
      is_serving_ && is_short_of_space_alone(node_) ? find_successor_with_space(node_) : nullptr;
  if (successor != nullptr && node_.now() - short_of_space_since_ < kLastingMs) return;
  short_of_space_since_ = node_.now();
  if (successor != nullptr)
    callbacks_.handover_wanted({WantedHandover::Cause::kDiskAlarm, successor->name});
}

std::string Leadership::command(const replication::Command& command) {
  using Type = replication::Command::Type;
  if (command.type == Type::kHandover) {
    if (command.name == node_.settings.node) return "node " + command.name + " leads already";
    if (find_successor(node_, command.name) != nullptr) return "";
    if (command.name.empty()) return "no other node is reachable and up to date";
    const Member* member = node_.consensus->members().find(command.name);
    const Peer* peer = member == nullptr ? nullptr : node_.peers.find(member->id);
    if (peer != nullptr && node_.is_too_old(peer->status))
      return "node " + command.name + " runs a release that cannot read the data; upgrade it";
    return "node " + command.name +
           " is not a voter, is unreachable, is not up to date, or is short of disk space";
  }
  if (node_.consensus->state().changes_members) return "another change of members is under way";
  if (!unproposed_.empty()) return "a large message is being replicated; try again";
  return command.type == Type::kAdd ? add_member(node_, command) : remove_member(node_, command);
}

}  // namespace leveret::cluster
