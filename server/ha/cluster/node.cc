#include "server/ha/cluster/node.h"

#include <algorithm>
#include <fmt/format.h>

#include "server/ha/cluster/founding.h"
#include "server/runtime/process/log_area.h"

namespace leveret::cluster {

using replication::decode, replication::ReplicaError;

Node::Node(const replication::Environment& env, config::ClusterSettings settings, Events events)
    : env_(env),
      settings_(std::move(settings)),
      events_(std::move(events)),
      replica_(env, {[this] { review(); }, [this](const std::string& file) { on_damage(file); }}),
      peers_(env.clock, 2 * settings_.election_timeout_ms),
      catch_up_(env, replica_, hard_state_,
                {[this](const auto& snapshot) { return is_acceptable(snapshot); },
                 [this] { start_consensus(); }}),
      audit_(env, replica_, [this] { return witnesses(); }),
      standbys_(env.clock),
      has_sources_at_(env.clock.now_ms()),
      preferred_(settings_.preferred) {
  open_hard_state();
  if (const auto& lost = replica_.log().lost()) {
    server::log_of(config::LogArea::kCluster)
        .error(
            "damage in the log has taken entries {} to {}: this node does not lead before it has "
            "them back",
            replica_.log().last().index + 1, lost->index);
  }
  if (replica_.exists()) {
    start_consensus();
  } else {
    has_data_ = !replication::list_replicated(env.disk).empty();
  }
}

void Node::open_hard_state() {
  const std::optional<HardState> stored = HardState::read(env_.disk);
  if (!stored && replica_.exists()) {
    throw ReplicaError(
        "has no files replica.ballot.*, so it is a warm standby or a node whose votes were "
        "deleted. To make it a node, empty it; a former member must then be removed and added. To "
        "found a new cluster with a standby's data, first start it without the section cluster");
  }
  if (stored && stored->has_diverged) throw ReplicaError(kDiverged);
  hard_state_ = stored.value_or(HardState{env_.random() | 1, settings_.node});
  if (replica_.exists() && hard_state_.name != settings_.node)
    throw ReplicaError(fmt::format("is that of node {}, and cluster.node says {}", hard_state_.name,
                                   settings_.node));
  if (stored && hard_state_.name == settings_.node) return;
  hard_state_ = {env_.random() | 1, settings_.node};
  hard_state_.write(env_.disk);
}

// Also after an image, with which the log may begin elsewhere.
void Node::start_consensus() {
  const std::uint64_t commit =
      consensus_ ? consensus_->state().commit : replica_.log().stored_commit();
  consensus_.reset();
  has_data_ = false;
  send_status_at_ = 0;
  checking_term_ = checked_term_ = 0;
  // A new engine takes all of the log for durable.
  starts_consensus_ = true;
  replica_.log().flush([this, commit] {
    if (is_stopping_) return;
    starts_consensus_ = false;
    consensus_ = std::make_unique<Consensus>(
        env_, replica_, hard_state_, commit,
        static_cast<std::uint64_t>(settings_.election_timeout_ms / kTickMs),
        Consensus::Callbacks{std::bind_front(&Node::send_to, this),
                             [this] { return is_eligible(); }, [this] { review(); }});
    review();
  });
}

void Node::tick() {
  const MonotonicMs now = env_.clock.now_ms();
  if (now >= upkeep_at_) {
    upkeep_at_ = now + 1000;
    replica_.log().sync_durable_mark();
  }
  if (starts_consensus_) return;
  if (consensus_) consensus_->tick();
  if (!replica_.exists() && !catch_up_.is_active()) found();
  const std::vector<std::string> sources = snapshot_sources();
  catch_up_.tick(sources,
                 (consensus_ ? consensus_->members().all.size() : settings_.nodes.size()) - 1);
  repair_files(!sources.empty());
  replica_.tick();
  if (!catch_up_.is_active()) audit_.tick();
  if (consensus_ && consensus_->is_leader()) tick_as_leader();
  review();
  if (now >= send_status_at_) send_status();
}

void Node::receive(const std::string& route, std::string_view message) {
  const auto reply = [this, route](const std::optional<std::string>& bytes) {
    if (bytes) env_.send(route, *bytes);
  };
  if (const auto raft = decode<RaftMessage>(message)) {
    if (raft->cluster_id == replica_.applied().cluster_id) peers_.note_message(raft->header.from);
    if (consensus_ && !diverged_.contains(raft->header.from)) consensus_->receive(*raft);
  } else if (auto heard = decode<StatusHeartbeat>(message)) {
    receive_status(route, std::move(*heard));
  } else if (!answer(route, message, reply) && !audit_.receive(message)) {
    catch_up_.receive(message);
  }
  review();
}

bool Node::answer(const std::string& route, std::string_view message,
                  replication::Replica::Reply reply) {
  if (const auto pull = decode<replication::Pull>(message)) {
    answer_pull(route, *pull, std::move(reply));
    return true;
  }
  if (!replication::SnapshotSource::is_request(message)) return false;
  replica_.serve(message, std::move(reply));
  return true;
}

void Node::send_to(std::uint64_t id, const std::string& message, bool is_urgent) const {
  const auto& send = is_urgent ? env_.send_urgent : env_.send;
  // The first messages are sent while the consensus is being made, and a node that was added while
  // this one was away is known only by its beacons.
  if (const Member* member = consensus_ ? consensus_->members().find(id) : nullptr) {
    send(member->address, message);
  } else if (const Peer* peer = peers_.find(id)) {
    send(peer->route, message);
  }
}

// A warm copy gets only what has been applied, which is never taken back.
void Node::answer_pull(const std::string& route, const replication::Pull& pull,
                       replication::Replica::Reply reply) {
  if (!replica_.exists()) return reply(std::nullopt);
  const replication::EntryLog& log = replica_.log();
  const std::uint64_t last = replica_.applied().log_id.index;
  const bool is_ahead = pull.after.index > last;
  replication::Pulled pulled{
      pull.after,
      pull.cluster_id != replica_.applied().cluster_id || !(is_ahead || log.has(pull.after)),
      {},
      0};
  std::vector<replication::LoggedEntry> run;
  if (!pulled.needs_snapshot && !is_ahead) {
    run = log.run(pull.after.index, last, 4 * env_.sizes.entry);
    pulled.bytes_left = log.bytes_after(pull.after.index + run.size()) - log.bytes_after(last);
  }
  standbys_.note(route, pull, pulled);
  auto send = [pulled, reply = std::move(reply)](auto loaded) mutable {
    pulled.needs_snapshot = pulled.needs_snapshot || !loaded;
    if (loaded) pulled.entries = std::move(*loaded);
    reply(replication::encode(pulled));
  };
  log.read(std::move(run), std::move(send));
}

void Node::found() {
  const std::optional<Members> members = first_members(own_status(), peers_);
  if (!members) return;
  replica_.begin_with([this, members] { found_cluster(env_.disk, *members, env_.random); },
                      [this] { start_consensus(); });
  starts_consensus_ = true;
  server::log_of(config::LogArea::kCluster)
      .info("founds the cluster {}, {}", settings_.name,
            has_data_ ? "with the data of this node" : "empty");
}

std::vector<std::string> Node::snapshot_sources() const {
  const Peer* leading = leader();
  const replication::EntryLog& log = replica_.log();
  const bool is_behind = leading != nullptr && leading->status.base.index > log.base().index &&
                         !log.has(leading->status.base);
  // A broker reads these files, and its process is about to end.
  if (leadership_ || is_stopping_ || has_own_data()) return {};
  if (replica_.exists() && !is_behind && !has_bad_files() && !catch_up_.fetches_at()) return {};
  std::vector<std::string> routes;
  for (const Peer* peer : peers_.all()) {
    const StatusHeartbeat& heard = peer->status;
    const Member* member = heard.members.find(heard.self.id);
    if (heard.cluster_id == 0 || heard.files_differ || member == nullptr ||
        heard.members.find(hard_state_.id) == nullptr)
      continue;
    // Followers come first, since the leader has other work.
    routes.insert(heard.is_leader ? routes.end() : routes.begin(), member->address);
  }
  return routes;
}

bool Node::is_acceptable(const replication::Checkpoint& snapshot) const {
  const auto members = decode<Members>(snapshot.members);
  if (!members || members->find(hard_state_.id) == nullptr) return false;
  if (!replica_.exists()) return true;
  if (snapshot.cluster_id != replica_.applied().cluster_id ||
      snapshot.log_id.index < replica_.log().base().index)
    return false;
  // For one that is behind, an image is of use only if it is newer than what it has.
  return has_bad_files() || !replica_.log().has(snapshot.log_id);
}

void Node::on_damage(const std::string& file) {
  if (leadership_ && !leadership_->is_over) return leadership_->disk->report_damage(file);
  catch_up_.note_damage(file, [] {});
}

replication::Audit::Witnesses Node::witnesses() const {
  if (!consensus_) return {};
  const Members& members = consensus_->members();
  replication::Audit::Witnesses found{{}, majority_of(members.voters())};
  for (const Member& member : members.all) {
    const Peer* peer = peers_.find(member.id);
    if (member.votes && peer != nullptr && !peer->status.files_differ &&
        !peer->status.fetches_files)
      found.addresses.push_back(member.address);
  }
  return found;
}

// CatchUp fetches the files if any node has them. This handles the other cases.
void Node::repair_files(bool has_sources) {
  constexpr MonotonicMs kExplainAfterMs = 5000;
  const MonotonicMs now = env_.clock.now_ms();
  const bool differs = !replica_.difference().empty();
  if (!differs || has_sources) has_sources_at_ = now;
  if (!consensus_) return;
  if (consensus_->members().all.size() == 1) {
    if (!hard_state_.damaged.empty()) catch_up_.give_up_repair();
    if (!differs || leadership_) return;
    peers_.warn_once("this node is the only member, so it continues with its files as they are");
    return replica_.accept_files();
  }
  if (now - has_sources_at_ < kExplainAfterMs) return;
  peers_.warn_once(
      "no reachable node has valid files, so this node waits. If no such node will return, stop "
      "this node and run `leveret cluster recover --from-this-node` to accept its files");
}

bool Node::has_bad_files() const {
  return !hard_state_.damaged.empty() || !replica_.difference().empty();
}

bool Node::is_eligible() const {
  return !leadership_ && !is_stopping_ && !has_bad_files() && !replica_.log().lost() &&
         !catch_up_.is_active() && !replica_.is_replaying();
}

void Node::review() {
  if (!consensus_) return;
  const Engine::State& state = consensus_->state();
  const Members& members = consensus_->members();
  spdlog::logger& log = server::log_of(config::LogArea::kCluster);
  if (std::exchange(known_members_, members.index) != members.index) {
    std::vector<std::string> names;
    names.reserve(members.all.size());
    for (const Member& member : members.all)
      names.push_back(member.name + (member.votes ? "" : " (learner)"));
    log.info("the members are {}", fmt::join(names, ", "));
  }
  if (state.leader != 0 && std::exchange(known_leader_, {state.term, state.leader}) !=
                               std::pair(state.term, state.leader)) {
    ++leader_changes_;
    const Member* member = members.find(state.leader);
    log.info("node {} leads in term {}", member == nullptr ? "?" : member->name, state.term);
  }
  // The first entry of its own term has committed all before it.
  if (consensus_->is_leader() && is_eligible() && replica_.applied().log_id.term == state.term) {
    if (checked_term_ == state.term) {
      begin_leadership();
    } else if (std::exchange(checking_term_, state.term) != state.term) {
      replica_.check_files([this, term = state.term] { checked_term_ = term; });
    }
  }
  advance_leadership(/*proposes_all=*/false);
}

void Node::stop(std::function<void()> done) {
  is_stopping_ = true;
  send_status();
  consensus_.reset();
  starts_consensus_ = true;
  replica_.apply_and_checkpoint(std::move(done));
}

}  // namespace leveret::cluster
