#include <algorithm>
#include <fmt/format.h>

#include "server/ha/cluster/node.h"
#include "server/runtime/process/log_area.h"

// What only a leader does: carry its broker's changes, give up, and change the members.

namespace leveret::cluster {

using replication::Command, replication::Entry;

void Node::begin_leadership() {
  const auto wake = [this] { env_.post([this] { review(); }); };
  leadership_ = {consensus_->state().term,
                 std::make_shared<ClusterDisk>(env_.disk, env_.sizes, hard_state_.beyond_repair,
                                               ClusterDisk::Callbacks{wake, events_.pass_time})};
  send_status_at_ = 0;
  share_free_space();
  events_.is_leader(leadership_->disk);
}

void Node::set_serving(bool serving) {
  if (!leadership_) return;
  leadership_->is_serving = serving && leadership_->why_ends.empty();
  send_status();
}

void Node::advance_leadership(bool proposes_all) {
  if (!leadership_ || leadership_->is_over) return;
  Leadership& leadership = *leadership_;
  // This is the fence: under another leader the same indexes stand for other entries.
  if (!consensus_->is_leader() || consensus_->state().term != leadership.term)
    return end_leadership(consensus_->state().term == leadership.term
                              ? "no majority answers"
                              : "another node has taken over");
  if (env_.clock.now_ms() >= leadership.ends_at) return end_leadership("");
  if (const auto file = leadership.disk->damaged(); file && leadership.why_ends.empty()) {
    leadership.why_ends = "it has a damaged file";
    catch_up_.note_damage(*file, [this] { hand_over("", ""); });
  }
  if (!replica_.difference().empty() && leadership.why_ends.empty()) {
    leadership.why_ends = "its files differ from those of the cluster";
    leadership.disk->close();
    // The next process must find the difference recorded.
    replica_.apply_and_checkpoint([this] { env_.post([this] { hand_over("", ""); }); });
  }
  // A large batch goes in portions, so that the work on it does not pass for a disk that hangs.
  const replication::EntryLog& log = replica_.log();
  while (consensus_->may_propose() && log.bytes_after(log.durable()) <= env_.sizes.window) {
    if (leadership.unproposed.empty()) {
      const auto batch = leadership.disk->take(proposes_all);
      if (!batch) break;
      leadership.unproposed.assign(batch->entries.begin(), batch->entries.end());
      leadership.uncommitted.emplace_back(log.last().index + batch->entries.size(), batch->end);
      leadership.unapplied.push_back(leadership.uncommitted.back());
    }
    consensus_->propose(std::move(leadership.unproposed.front()));
    leadership.unproposed.pop_front();
  }
  const auto reached = [](auto& batches, std::uint64_t index) {
    std::optional<ClusterDisk::Position> end;
    for (; !batches.empty() && batches.front().first <= index; batches.pop_front())
      end = batches.front().second;
    return end;
  };
  if (const auto end = reached(leadership.uncommitted, consensus_->state().commit))
    leadership.disk->committed(*end);
  if (const auto end = reached(leadership.unapplied, replica_.applied().log_id.index))
    leadership.disk->applied(*end);
}

void Node::end_leadership(const std::string& why) {
  leadership_->disk->close();
  leadership_->is_over = true;
  set_serving(false);
  events_.deposed(leadership_->why_ends.empty() ? why : leadership_->why_ends);
}

void Node::hand_over(const std::string& name, const std::string& why) {
  if (!leadership_ || !consensus_ || leadership_->is_over || leadership_->ends_at != INT64_MAX)
    return;
  leadership_->disk->close();
  if (leadership_->why_ends.empty()) leadership_->why_ends = why;
  set_serving(false);
  const Member* next = successor(name);
  if (next == nullptr) next = successor("");
  leadership_->ends_at =
      env_.clock.now_ms() + (next == nullptr ? 0 : settings_.election_timeout_ms);
  if (next != nullptr) consensus_->transfer(next->id);
  review();
}

bool Node::is_ready(const Member& member) const {
  const Peer* peer = peers_.find(member.id);
  return peer != nullptr && peer->status.is_eligible &&
         consensus_->matched(member.id) >= replica_.log().base().index &&
         replica_.log().bytes_after(consensus_->matched(member.id)) <= env_.sizes.window;
}

const Member* Node::successor(const std::string& name) const {
  const Member* best = nullptr;
  for (const Member& member : consensus_->members().all) {
    if (!member.votes || !is_ready(member) || (!name.empty() && member.name != name)) continue;
    if (best == nullptr || consensus_->matched(member.id) > consensus_->matched(best->id))
      best = &member;
  }
  return best;
}

void Node::tick_as_leader() {
  constexpr MonotonicMs kSlowLogMs = 2000;
  constexpr MonotonicMs kSlowFilesMs = 10'000;
  advance_leadership(/*proposes_all=*/true);
  if (!consensus_->may_propose()) return;
  const Member* next = successor("");
  // Where all disks are slow, another leader would be no better.
  const bool is_slow =
      next != nullptr && ((replica_.log().busy_for() > kSlowLogMs &&
                           consensus_->matched(next->id) > replica_.log().durable()) ||
                          replica_.busy_for() > kSlowFilesMs);
  if (!leadership_) {
    if (next != nullptr && (is_slow || !is_eligible())) consensus_->transfer(next->id);
    return;
  }
  if (is_slow) return hand_over("", "its disk hangs");
  share_free_space();
  extend_lease(nullptr);
  report_lost_followers();
  consider_preferred();
  if (consensus_->state().changes_members || !leadership_->unproposed.empty()) return;
  std::vector<Member> all = consensus_->members().all;
  for (Member& member : all) {
    if (member.votes || !is_ready(member)) continue;
    member.votes = true;
    return propose_members(all);
  }
}

// A follower votes for no other node within an election timeout after it has heard the leader. The
// echo dates that moment by the leader's own clock, so answers that have waited in a socket while
// this process was paused extend nothing.
void Node::extend_lease(const StatusHeartbeat* heard) {
  if (!leadership_ || !consensus_ || !consensus_->is_leader()) return;
  const MonotonicMs now = env_.clock.now_ms();
  if (heard != nullptr && heard->term == leadership_->term) {
    // An older release sends no echo.
    const MonotonicMs at = heard->sent_at == 0 ? now : static_cast<MonotonicMs>(heard->echo);
    MonotonicMs& known = leadership_->followed_at[heard->self.id];
    known = std::max(known, std::min(at, now));
  }
  std::vector<MonotonicMs> times;
  for (const Member& member : consensus_->members().all) {
    if (member.votes)
      times.push_back(member.id == hard_state_.id ? now : leadership_->followed_at[member.id]);
  }
  std::sort(times.begin(), times.end(), std::greater());
  lease_until_ = times.at(majority_of(times.size()) - 1) + settings_.election_timeout_ms;
}

// A follower closes its clients 300 ms after two election timeouts of silence. The leader waits a
// little longer, so that it drops no client that is still connected.
void Node::report_lost_followers() {
  constexpr MonotonicMs kMarginMs = 700;
  constexpr MonotonicMs kEveryMs = 100;
  const MonotonicMs now = env_.clock.now_ms();
  if (now < leadership_->report_lost_at) return;
  // After a pause of this process, the followers' messages have yet to be read.
  const bool was_paused = now > leadership_->report_lost_at + 2 * kEveryMs;
  leadership_->report_lost_at = now + kEveryMs;
  if (was_paused) return;
  for (const Member& member : consensus_->members().all) {
    const Peer* peer = peers_.last_of(member.id);
    if (peer != nullptr && now - peer->heard_at > 2 * settings_.election_timeout_ms + kMarginMs)
      events_.follower_lost(member);
  }
}

void Node::consider_preferred() {
  constexpr MonotonicMs kHealthyMs = 60'000;
  const Member* member = consensus_->members().find(preferred_);
  const Peer* peer = member == nullptr ? nullptr : peers_.find(member->id);
  // Nodes whose files name each other would hand over back and forth.
  if (peer == nullptr || !member->votes || !is_ready(*member) ||
      peer->status.preferred != preferred_ ||
      std::exchange(leadership_->preferred_incarnation, peer->status.incarnation) !=
          peer->status.incarnation)
    return leadership_->preferred_since.reset();
  const MonotonicMs now = env_.clock.now_ms();
  if (!leadership_->preferred_since) leadership_->preferred_since = now;
  if (!leadership_->is_serving || now - *leadership_->preferred_since < kHealthyMs) return;
  leadership_->preferred_since.reset();
  server::log_of(config::LogArea::kCluster)
      .info("handing over to node {}, which cluster.prefer names", preferred_);
  events_.prefers(preferred_);
}

// As in RabbitMQ, one node that is short of space blocks all publishers.
void Node::share_free_space() {
  std::uint64_t least = UINT64_MAX;
  for (const Member& member : consensus_->members().all) {
    const Peer* peer = peers_.find(member.id);
    if (peer == nullptr || !member.votes || peer->status.fetches_files) continue;
    // What has been sent since its beacon goes to its log and to its files.
    const std::uint64_t coming =
        2 * std::min(replica_.log().bytes_after(peer->status.applied), env_.sizes.window);
    least = std::min(least, peer->status.free_bytes - std::min(peer->status.free_bytes, coming));
  }
  leadership_->disk->set_free_bytes(least);
}

void Node::propose_members(std::vector<Member> all) {
  const Members members{replica_.log().last().index + 1, std::move(all)};
  consensus_->propose(
      {{}, Entry::Type::kMembers, replication::make_payload(replication::encode(members))});
}

std::string Node::command(const Command& command) {
  if (!leadership_ || !leadership_->is_serving || !consensus_ || !consensus_->may_propose())
    return "this node does not lead";
  if (command.type == Command::Type::kHandover) {
    if (command.name == settings_.node) return "node " + command.name + " leads already";
    if (successor(command.name) != nullptr) return "";
    return command.name.empty()
               ? "no other node is fit to lead"
               : "node " + command.name + " is no voter, or is not reachable, or not up to date";
  }
  if (consensus_->state().changes_members) return "another change of members is under way";
  if (!leadership_->unproposed.empty()) return "a large message is being replicated; try again";
  return command.type == Command::Type::kAdd ? add(command) : remove(command);
}

std::string Node::add(const Command& command) {
  std::vector<Member> all = consensus_->members().all;
  if (consensus_->members().find(command.name) != nullptr)
    return "node " + command.name +
           " is a member already; one that has lost its data has to be removed first";
  if (all.size() >= config::kNodesMax)
    return fmt::format("a cluster has {} nodes at most", config::kNodesMax);
  const Peer* peer = peers_.find_unjoined(command.name);
  if (peer == nullptr)
    return "no new node " + command.name +
           " is heard: start it with an empty data directory, this cluster's name and secret, and "
           "these members under cluster.nodes";
  if (peer->status.has_data)
    return "node " + command.name + " has data of its own; empty its data directory";
  const auto address = config::PeerAddress::parse(
      command.address.empty() ? peer->status.self.address : command.address);
  if (!address || address->port == 0) return "the address is not HOST or HOST:PORT";
  for (const Member& member : all) {
    if (member.address == address->text()) return "node " + member.name + " has that address";
  }
  all.push_back({peer->status.self.id, command.name, address->text()});
  propose_members(std::move(all));
  return "";
}

std::string Node::remove(const Command& command) {
  const Member* leaving = consensus_->members().find(command.name);
  if (leaving == nullptr) return "node " + command.name + " is no member";
  Members rest = consensus_->members();
  std::erase(rest.all, *leaving);
  const auto alive = static_cast<std::size_t>(std::count_if(
      rest.all.begin(), rest.all.end(),
      [this](const Member& it) { return it.votes && (it.id == hard_state_.id || is_ready(it)); }));
  if (alive < majority_of(rest.voters())) return "the rest would have no majority";
  if (leaving->votes && alive == majority_of(rest.voters()) && !command.forced)
    return "the remaining nodes could not survive another failure. Add a node first, or repeat the "
           "command with --yes, as is needed to replace a node under the same name";
  if (leaving->id == hard_state_.id) return "node " + command.name + " leads; hand over first";
  propose_members(std::move(rest.all));
  return "";
}

}  // namespace leveret::cluster
