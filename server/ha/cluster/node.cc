#include "server/ha/cluster/node.h"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "queue/store/records/record.h"
#include "server/ha/cluster/founding.h"
#include "server/ha/cluster/free_space.h"
#include "server/ha/cluster/membership.h"
#include "server/ha/cluster/status_report.h"
#include "server/runtime/process/log_area.h"

namespace leveret::cluster {

using replication::decode, replication::ReplicaError;

Node::Node(const replication::Environment& env, config::ClusterSettings settings, Events events)
    : events_(std::move(events)),
      context_(env, std::move(settings),
               {[this] { on_change(); }, [this](const std::string& file) { on_damage(file); }}),
      repair_(context_, [this] { start_consensus(); }),
      standbys_(context_),
      history_(context_),
      exchange_(context_, {[this](StatusHeartbeat* own) { describe_role(own); },
                           [this](const StatusHeartbeat& heard) { return accept_status(heard); },
                           [this] { return standbys_.tracker().retain_after(); },
                           [this](const StatusHeartbeat& heard) { on_foreign_status(heard); }}),
      lease_(context_) {
  open_hard_state();
  update_own_formats();
  context_.replica.set_guards_space(true);
  const replication::EntryLog& log = context_.replica.log();
  if (log.lost()) {
    server::log_of(config::LogArea::kCluster)
        .error(
            "the log is damaged, and entries {} to {} are lost: this node does not lead until it "
            "has fetched them again",
            log.last().index + 1, log.lost()->index);
  }
  if (context_.replica.exists()) {
    start_consensus();
  } else {
    context_.has_data = !replication::list_replicated(env.disk).empty();
  }
}

void Node::open_hard_state() {
  const std::string& name = context_.settings.node;
  const bool has_joined = context_.replica.exists();
  const std::optional<HardState> stored = HardState::read(context_.env.disk);
  if (!stored && has_joined) {
    throw ReplicaError(
        "has no files replica.ballot.*, so it is a warm standby or a node whose votes were "
        "deleted. To make it a node, empty it; a former member must then be removed and added. To "
        "found a new cluster with a standby's data, first start it without the section cluster");
  }
  if (stored && stored->has_diverged) throw ReplicaError(HistoryCheck::refusal(*stored));
  if (stored && stored->name == name) {
    context_.hard_state = *stored;
    return;
  }
  if (has_joined) {
    throw ReplicaError(
        fmt::format("belongs to node {}, but cluster.node says {}", stored->name, name));
  }
  context_.hard_state = {context_.env.random() | 1, name};
  context_.hard_state.write(context_.env.disk);
}

void Node::found_if_possible() {
  const std::optional<Members> members = first_members(exchange_.own_status(), context_.peers);
  if (!members) return;
  if (context_.has_data) clock_.continue_own_time();
  context_.replica.begin_with(
      [&env = context_.env, members] { found_cluster(env.disk, *members, env.random); },
      [this] { start_consensus(); });
  is_suspended_ = true;
  server::log_of(config::LogArea::kCluster)
      .info("founding the cluster {}, {}", context_.settings.name,
            context_.has_data ? "with the data of this node" : "without data");
}

// This also runs after a snapshot was installed, because the log may then begin at another entry.
void Node::start_consensus() {
  replication::EntryLog& log = context_.replica.log();
  const std::uint64_t commit = consensus() ? consensus()->state().commit : log.stored_commit();
  context_.consensus.reset();
  context_.has_data = false;
  exchange_.send_with_next_tick();
  checking_term_ = 0;
  checked_term_ = 0;
  // A new engine assumes that the entire log is durable.
  is_suspended_ = true;
  log.flush([this, commit] {
    if (is_stopping_) return;
    is_suspended_ = false;
    context_.consensus = std::make_unique<Consensus>(
        context_.env, context_.replica, context_.hard_state, commit,
        static_cast<std::uint64_t>(context_.settings.election_timeout_ms / kTickMs),
        Consensus::Callbacks{std::bind_front(&Node::send_to, this),
                             [this] { return is_eligible(); }, [this] { on_change(); }});
    on_change();
  });
}

void Node::tick() {
  constexpr MonotonicMs kSyncMarkEveryMs = 1000;
  if (context_.now() >= sync_mark_at_) {
    sync_mark_at_ = context_.now() + kSyncMarkEveryMs;
    context_.replica.log().sync_durable_mark();
  }
  if (ready_to_stop_) tick_before_stop();
  if (is_suspended_) return;
  update_own_formats();
  const bool is_serving = consensus() && leadership_ && leadership_->is_serving();
  clock_.tick(is_serving ? leadership_->disk().get() : nullptr);
  guard_space();
  if (context_.consensus) context_.consensus->tick();
  if (!context_.replica.exists() && !repair_.catch_up().is_active()) found_if_possible();
  repair_.tick(/*files_in_use=*/leadership_ || is_stopping_);
  context_.replica.tick();
  if (consensus() && consensus()->is_leader()) tick_as_leader();
  on_change();
  if (exchange_.is_due() && !is_suspended_) exchange_.send();
}

void Node::receive(const std::string& route, std::string_view message) {
  const auto reply = [this, route](const std::optional<std::string>& bytes) {
    if (bytes) context_.env.send(route, *bytes);
  };
  if (const auto raft = decode<RaftMessage>(message)) {
    const std::uint64_t sender = raft->header.from;
    if (raft->cluster_id == context_.cluster_id()) context_.peers.note_message(sender);
    if (context_.consensus && !history_.has_diverged(sender)) context_.consensus->receive(*raft);
  } else if (auto heard = decode<StatusHeartbeat>(message)) {
    exchange_.receive(route, std::move(*heard));
  } else if (auto probe = decode<AddressProbe>(message)) {
    exchange_.receive(route, std::move(*probe));
  } else if (const auto pull = decode<replication::Pull>(message)) {
    standbys_.answer(route, *pull, reply);
  } else if (replication::SnapshotSource::is_request(message)) {
    context_.replica.serve(message, reply);
  } else {
    repair_.receive(message);
  }
  on_change();
}

void Node::send_to(std::uint64_t id, const std::string& head, std::string_view tail,
                   bool is_urgent) const {
  const auto send = [&](const std::string& to) {
    if (is_urgent) return context_.env.send_urgent(to, head);
    if (context_.env.send_joined) return context_.env.send_joined(to, head, tail);
    context_.env.send(to, std::string(head).append(tail));
  };
  // The list of members is not available while Consensus is being constructed, and it lacks a node
  // that was added while this one was away. The peer table covers both cases.
  const Member* member = consensus() ? consensus()->members().find(id) : nullptr;
  const Peer* peer = context_.peers.last_of(id);
  // The stored address is avoided while there is a sign that it is outdated. If these nodes run on
  // copies of another cluster's directories, it leads to that cluster.
  if (peer == nullptr) {
    if (member != nullptr) send(context_.configured_target_of(*member));
    return;
  }
  // A full node refuses entries, and the engine would repeat them with every heartbeat.
  if (!tail.empty() && peer->status.is_full && peer->status.damage.empty()) return;
  const bool uses_route = member == nullptr || (peer->status.self.address != member->address &&
                                                context_.peers.is_probing(*peer));
  send(uses_route ? peer->route : context_.target_of(*member));
}

void Node::describe_role(StatusHeartbeat* own) const {
  const CatchUp& catch_up = repair_.catch_up();
  own->is_eligible = is_eligible();
  own->is_serving = consensus() && leadership_ && leadership_->is_serving();
  own->is_leaving = is_stopping_;
  own->stops_cluster = stops_cluster_;
  own->is_draining = is_draining_ && own->is_serving;
  if (process_started_at_)
    own->uptime_ms = static_cast<std::uint64_t>(context_.now() - *process_started_at_) + 1;
  own->fetches_files = catch_up.is_active() || !replica().exists() || replica().is_incomplete();
  own->is_full = is_full();
  own->needs_after =
      catch_up.snapshot_index().value_or(consensus() ? consensus()->state().commit : UINT64_MAX);
  own->consistent_from = consistent_from();
  own->diverged = history_.diverged_incarnations();
  own->store_format = context_.store_format;
  own->known_format = context_.known_format;
  own->readable_format = queue::store::kFormatVersion;
  own->needed_format = context_.needed_format;
}

bool Node::accept_status(const StatusHeartbeat& heard) {
  // This node may be the only one with some confirmed messages, so the operator has to choose.
  if (history_.is_outvoted_after(heard)) refuse_to_run();
  if (context_.hard_state.has_diverged) return false;
  history_.adopt_recoveries(heard);
  // A node that was started after the command has never heard the sender without this flag.
  const Peer* before = context_.peers.last_of(heard.self.id);
  if (heard.stops_cluster && before != nullptr && !before->status.stops_cluster &&
      (!consensus() || consensus()->members().find(heard.self.id) != nullptr))
    events_.cluster_stops(heard.self.name);
  if (heard.is_leader && heard.is_serving) note_needed_format(heard.needed_format);
  if (!repair_.catch_up().is_active()) history_.detect_restore(heard);
  if (leadership_ && consensus() && consensus()->is_leader()) {
    if (heard.term == leadership_->term()) lease_.note_echo(heard);
    lease_.extend();
  }
  return true;
}

void Node::on_foreign_status(const StatusHeartbeat& heard) {
  if (!history_.is_superseded_by(heard)) return;
  server::log_of(config::LogArea::kCluster)
      .error("node {} at {} belongs to a cluster that was recovered from this one", heard.self.name,
             heard.self.address);
  context_.hard_state.is_superseded = true;
  refuse_to_run();
}

void Node::refuse_to_run() {
  HardState& hard_state = context_.hard_state;
  hard_state.has_diverged = true;
  stop([] {});
  const replication::Environment& env = context_.env;
  replication::EntryLog& log = context_.replica.log();
  log.add_job([&env, hard_state] { hard_state.write(env.disk); });
  log.flush([&env, why = HistoryCheck::refusal(hard_state)] {
    env.fail(std::string("the data directory ") + why);
  });
}

void Node::set_max_store_format(std::uint32_t format) {
  max_store_format_ = format;
  update_own_formats();
}

void Node::update_own_formats() {
  const std::uint32_t most = std::max(max_store_format_, context_.needed_format);
  context_.store_format = std::min(standbys_.tracker().store_format(), most);
  context_.known_format = std::min(standbys_.tracker().known_format(), most);
}

void Node::note_needed_format(std::uint32_t format) {
  if (std::exchange(context_.needed_format, format) == format) return;
  spdlog::logger& log = server::log_of(config::LogArea::kCluster);
  if (format <= queue::store::kFormatVersion) return log.info("the store format is {}", format);
  log.error(
      "the store format is {}, but this release reads only up to {}, so this node cannot take "
      "over. Upgrade it",
      format, queue::store::kFormatVersion);
}

void Node::guard_space() {
  // Just after a start, the node has not heard yet whether the others need it.
  const bool knows_others =
      context_.now() - started_at_ > 2 * context_.settings.election_timeout_ms;
  if (consensus() && (knows_others || consensus()->is_leader()))
    context_.replica.set_guards_space(may_pause_when_full(context_));
  if (!is_full()) return;
  context_.peers.warn_once(
      "the disk of this node is too full to follow the cluster. Free disk space; the node then "
      "catches up by itself");
}

bool Node::yields_for_space() const {
  return find_successor_with_space(context_) != nullptr;
}

void Node::on_damage(const std::string& file) {
  if (leadership_ && !leadership_->has_ended()) {
    leadership_->disk()->report_damage(file);
  } else {
    repair_.note_damage(file, [] {});
  }
}

bool Node::is_healthy() const {
  return !is_stopping_ && !context_.has_bad_files() && !replica().log().lost() &&
         !repair_.catch_up().is_active() && !is_full();
}

bool Node::is_eligible() const {
  return !leadership_ && is_healthy() && !replica().is_replaying();
}

void Node::on_change() {
  if (!consensus()) return;
  log_changes();
  const std::uint64_t term = consensus()->state().term;
  // Once a leader has applied an entry of its own term, it has applied all earlier commits.
  if (consensus()->is_leader() && is_eligible() && replica().applied().log_id.term == term &&
      !yields_for_space()) {
    if (checked_term_ == term) {
      if (clock_.prepare_to_lead()) begin_leadership();
    } else if (checking_term_ != term) {
      checking_term_ = term;
      context_.replica.check_files([this, term] { checked_term_ = term; });
    }
  }
  if (leadership_) leadership_->advance(/*proposes_all=*/false);
}

void Node::log_changes() {
  const Engine::State& state = consensus()->state();
  const Members& members = consensus()->members();
  spdlog::logger& log = server::log_of(config::LogArea::kCluster);
  if (logged_members_index_ != members.index) {
    logged_members_index_ = members.index;
    std::vector<std::string> names;
    names.reserve(members.all.size());
    for (const Member& member : members.all)
      names.push_back(member.name + (member.votes ? "" : " (learner)"));
    if (std::exchange(logged_members_, names) != names)
      log.info("the members are {}", fmt::join(names, ", "));
  }
  const std::pair leader(state.term, state.leader);
  if (state.leader != 0 && logged_leader_ != leader) {
    logged_leader_ = leader;
    ++leader_changes_;
    const Member* member = members.find(state.leader);
    log.info("node {} leads in term {}", member == nullptr ? "?" : member->name, state.term);
  }
}

void Node::begin_leadership() {
  const auto announce = [this] {
    if (!is_suspended_) exchange_.send();
  };
  leadership_.emplace(context_, Leadership::Callbacks{
                                    .changed = [this] { on_change(); },
                                    .serving_changed = announce,
                                    .damaged = std::bind_front(&FileRepair::note_damage, &repair_),
                                    .ended = events_.deposed,
                                    .follower_lost = events_.follower_lost,
                                    .handover_wanted = events_.handover_wanted,
                                    .pass_time = events_.pass_time});
  exchange_.send_with_next_tick();
  events_.elected(leadership_->disk());
}

std::uint64_t Node::consistent_from() const {
  return std::max(replica().applied().consistent_from, standbys_.tracker().consistent_from());
}

// The source of a snapshot may have had entries that were never committed. The files count as
// consistent only at that index, which an idle broker would never write.
void Node::pad_log() {
  constexpr std::uint64_t kEntriesPerTickMax = 1000;
  std::uint64_t wanted = consistent_from();
  for (const Peer* peer : context_.peers.all())
    wanted = std::max(wanted, peer->status.consistent_from);
  const replication::EntryLog& log = replica().log();
  wanted = std::min(wanted, log.last().index + kEntriesPerTickMax);
  while (log.last().index < wanted) {
    context_.consensus->propose(
        {{}, replication::Entry::Type::kBatch, replication::make_payload("")});
  }
}

void Node::tick_as_leader() {
  if (leadership_) leadership_->advance(/*proposes_all=*/true);
  if (!consensus()->may_propose()) return;
  if (!leadership_ || !leadership_->is_within_batch()) pad_log();
  const Member* successor = find_successor(context_, "");
  const bool disk_hangs = successor != nullptr && disk_hangs_beside(context_, *successor);
  if (!leadership_) {
    // A replay is no reason to transfer. It began because this election has committed the last
    // entries of the log, and the successor has to apply those too.
    if (successor != nullptr && (disk_hangs || !is_healthy() || yields_for_space()))
      context_.consensus->transfer(successor->id);
  } else if (disk_hangs) {
    leadership_->hand_over("", "its disk hangs");
  } else {
    lease_.extend();
    leadership_->tick();
  }
}

void Node::check_files(std::function<void(const std::string&)> done) {
  context_.replica.check_files([this, done = std::move(done)] { done(replica().difference()); });
}

void Node::set_serving(bool serving) {
  if (leadership_) leadership_->set_serving(serving);
}

void Node::yield_leadership(const std::string& why, bool for_space) {
  if (!leadership_ || !consensus() || !consensus()->is_leader()) return;
  if (for_space ? yields_for_space() : find_successor(context_, "") != nullptr) hand_over("", why);
}

void Node::give_up_file(const std::string& file, std::function<void()> then) {
  if (!leadership_ || !consensus() || !consensus()->is_leader()) return;
  if (find_successor(context_, "") != nullptr) repair_.note_damage(file, std::move(then));
}

void Node::hand_over(const std::string& name, const std::string& why) {
  if (leadership_) leadership_->hand_over(name, why);
}

void Node::announce_drain() {
  is_draining_ = true;
  if (!is_suspended_) exchange_.send();
}

std::string Node::why_cannot_stop_cluster() const {
  if (is_suspended_ || !consensus()) return "this node is starting or stopping; try again";
  for (const Member& member : consensus()->members().all) {
    const Peer* peer = context_.peers.find(member.id);
    if (peer != nullptr && peer->status.wall_ms == 0) {
      return "node " + member.name +
             " runs a release without this command. Stop the leader first, and then the others";
    }
  }
  return "";
}

void Node::announce_cluster_stop() {
  stops_cluster_ = true;
  announce_drain();
}

void Node::prepare_stop(std::function<void()> ready) {
  stop_waited_ms_ = 0;
  is_stopping_ = true;
  ready_to_stop_ = std::move(ready);
  if (!is_suspended_) exchange_.send();
}

void Node::tick_before_stop() {
  // When all nodes are stopped together, the leader may get its signal a little later.
  constexpr MonotonicMs kSignalSpreadMs = 100;
  constexpr MonotonicMs kPatienceMs = 5000;
  // After `cluster stop`, no supervisor is about to kill this process.
  constexpr MonotonicMs kClusterStopPatienceMs = 60'000;
  stop_waited_ms_ += kTickMs;
  const Peer* leader = context_.leader_peer();
  if (leader != nullptr && !leader->status.is_leaving) {
    if (leader->status.is_draining) stop_waited_ms_ = 0;
    const MonotonicMs patience_ms =
        std::max(leader->status.stops_cluster ? kClusterStopPatienceMs : kPatienceMs,
                 2 * context_.settings.election_timeout_ms);
    if (stop_waited_ms_ < (leader->status.is_serving ? kSignalSpreadMs : patience_ms)) return;
  }
  std::exchange(ready_to_stop_, nullptr)();
}

void Node::stop(std::function<void()> done) {
  is_stopping_ = true;
  if (!is_suspended_) exchange_.send();
  context_.consensus.reset();
  is_suspended_ = true;
  context_.replica.apply_and_checkpoint(std::move(done));
}

std::string Node::command(const replication::Command& command) {
  if (!leadership_ || !leadership_->is_serving() || !consensus() || !consensus()->may_propose())
    return "this node does not lead";
  return leadership_->command(command);
}

replication::Status Node::status() const {
  replication::Status report = make_status_report(context_, exchange_.own_status());
  report.serving = !serving_target().empty();
  report.leader_changes = leader_changes_;
  standbys_.tracker().add_status(context_.needed_format, context_.cluster_time(), &report.peers);
  return report;
}

replication::Identity Node::identity() const {
  replication::Identity own{context_.settings.name, context_.settings.node, context_.cluster_id()};
  for (const Recovery& it : context_.hard_state.recoveries)
    own.former_ids.push_back(it.former_cluster_id);
  return own;
}

std::string Node::serving_target() const {
  if (leadership_) {
    if (!leadership_->is_serving()) return "";
    return replication::Target{context_.settings.node, context_.own_address()}.text();
  }
  const Peer* leader = context_.leader_peer();
  if (leader == nullptr || !leader->status.is_serving) return "";
  const Member* member = consensus()->members().find(leader->status.self.id);
  return context_.target_of(member == nullptr ? leader->status.self : *member);
}

}  // namespace leveret::cluster
