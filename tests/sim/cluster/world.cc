#include "tests/sim/cluster/world.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>

#include "server/ha/replication/mirrored_file.h"
#include "tests/sim/inspect.h"
#include "tests/sim/trace.h"

namespace leveret::sim {
namespace {

using queue::store::FakeDisk;
using replication::Command, replication::must;

constexpr MonotonicMs kStepMs = 5;
constexpr MonotonicMs kHealingMs = 300'000;
constexpr std::size_t kMachinesMax = 9;

replication::Sizes draw_sizes(Random& random) {
  using queue::store::below;
  replication::Sizes sizes;
  sizes.entry = 1024U << below(random, 5);
  sizes.block = 4096U << below(random, 3);
  sizes.log_file = 4096U << below(random, 4);
  sizes.checkpoint = 8192U << below(random, 6);
  sizes.kept = below(random, 2) * sizes.checkpoint * 8;
  sizes.cache = below(random, 30'000);
  sizes.window = sizes.entry * (4 + below(random, 60));
  return sizes;
}

std::map<std::string, std::string> files_of(FakeDisk& disk) {
  std::map<std::string, std::string> files;
  for (const std::string& name : replication::list_replicated(disk))
    files[name] = must(replication::read_entire_file(disk, name));
  return files;
}

}  // namespace

World::World(std::uint64_t seed)
    : random_(seed),
      shared_{random_,
              clock_,
              network_,
              draw_sizes(random_),
              [this](Machine& machine, std::uint64_t term, auto disk) {
                brokers_.add(machine, term, std::move(disk));
              },
              [this](Machine& machine) {
                brokers_.end(machine);
                checked_.erase(machine.name());
              },
              [this](Machine&) {
                step();
                brokers_.after_waiting();
              }},
      heals_at_(clock_.now_ms() + 5000 + some_ms(15'000)),
      steps_a_fault_(40U << below(4)) {
  settings_.name = "simulated";
  const std::uint64_t count = chance(60) ? 3 : 5;
  for (std::uint64_t i = 0; i < count; ++i)
    settings_.nodes["n" + std::to_string(i)].host = "n" + std::to_string(i);
  const auto founders = settings_.nodes;
  add_machine("copy", founders.begin()->second.text());
  for (const auto& [name, address] : founders) add_machine(name);
  network_.delay_ms = chance(50) ? 0 : below(20);
  network_.loss_percent = chance(50) ? 0 : static_cast<unsigned>(below(6));
}

Machine& World::add_machine(const std::string& name, const std::string& source) {
  config::ClusterSettings own = settings_;
  own.node = name;
  own.nodes[name].host = name;
  return machines_.emplace_back(shared_, own, source);
}

void World::run(Tally* tally) {
  run_until_equal();
  if (victim_ != nullptr && may_lose_data_ && chance(50)) {
    restore_old_directory();
    run_until_equal();
  }
  *tally = {tally->confirmed + brokers_.confirmed(),
            tally->takeovers + brokers_.takeovers(),
            tally->faults + faults_,
            tally->changes_of_members + changes_of_members_,
            tally->differences + (has_found_difference_ ? 1 : 0),
            tally->discards + (has_discarded_ ? 1 : 0),
            tally->refusals + (network_.refusals > 0 ? 1 : 0)};
}

void World::run_until_equal() {
  while (!healed_ || !brokers_.is_drained() || wiped_ != nullptr || clock_.now_ms() % 500 != 0 ||
         !difference().empty())
    step();
}

void World::step() {
  clock_.advance(kStepMs);
  const MonotonicMs now = clock_.now_ms();
  if (now >= heals_at_ && !healed_) heal();
  // This is not a Violation, because those are ignored while a replaced leader's broker is running.
  if (now > heals_at_ + kHealingMs)
    throw std::logic_error("the cluster does not heal: " + difference());
  if (now >= cuts_end_at_) network_.cuts.clear();
  if (!healed_ && below(steps_a_fault_) == 0) inject_fault();
  if (below(150) == 0) operate();
  network_.deliver(machines_);
  for (Machine& machine : machines_) machine.work(/*ticks=*/now % cluster::Node::kTickMs == 0);
  check_logs();
  if (time_error_ms() > replication::kClockToleranceMs)
    throw std::logic_error("the broker follows a fast clock, and would expire messages early");
  if (healed_ || chance(50)) brokers_.work(/*drains=*/healed_);
}

Machine& World::any_machine() {
  return brokers_.leader() != nullptr && chance(40) ? *brokers_.leader()
                                                    : machines_[below(machines_.size())];
}

void World::inject_fault() {
  ++faults_;
  Machine& machine = any_machine();
  const MonotonicMs now = clock_.now_ms();
  const std::uint64_t kind = below(36);
  trace("%ld: fault %lu of %s", now, kind, machine.name().c_str());
  if (kind < 3) {
    machine.kill(some_ms(2000));
  } else if (kind < 6) {
    machine.cut_power(some_ms(2000));
  } else if (kind < 9) {
    machine.disk->crash_after(1 + below(40));
  } else if (kind < 10) {
    for (Machine& each : machines_) each.cut_power(some_ms(500));
  } else if (kind < 15) {
    cut_network(machine);
  } else if (kind < 17) {
    machine.frozen_until = now + some_ms(1500);
  } else if (kind < 19) {
    machine.disk_hangs_until = now + some_ms(4000);
  } else if (kind < 21) {
    machine.disk_speed = chance(50) ? 100 : 3 + static_cast<unsigned>(below(30));
  } else if (kind < 22) {
    machine.disk_may_fail = true;
    machine.disk->fail({chance(50) ? FakeDisk::Operation::kWrite : FakeDisk::Operation::kSync,
                        1 + below(20), EIO});
  } else if (kind < 25) {
    tamper_with_files();
  } else if (kind < 26) {
    move(machine);
  } else if (kind < 27) {
    for (Machine& each : machines_) move(each);
  } else if (kind < 30) {
    limit_disk(machine);
  } else if (kind < 32) {
    swap_addresses(machine, any_machine());
  } else if (kind < 34) {
    skew_clock(machine);
  } else if (&machine != &machines_.front() && may_lose_data_) {
    rot(machine);
  }
  if (&machine == &machines_.front()) check_standby_is_usable();
}

void World::cut_network(const Machine& machine) {
  const bool all = chance(60);
  const std::uint64_t ways = below(4);
  for (const Machine& other : machines_) {
    if (!all && chance(50)) continue;
    if (ways != 0) network_.cuts.emplace(machine.address(), other.address());
    if (ways != 1) network_.cuts.emplace(other.address(), machine.address());
  }
  cuts_end_at_ = clock_.now_ms() + some_ms(3000);
}

// The other nodes read the new address only when they restart.
void World::move(Machine& machine) {
  if (&machine == &machines_.front() || leaders_.empty()) return;
  machine.kill(some_ms(1000));
  network_.forget_from(machine.address());
  config::PeerAddress address = machine.settings.nodes.at(machine.name());
  address.port = static_cast<std::uint16_t>(config::kPeerPort + below(3));
  trace("%s moves to %s", machine.name().c_str(), address.text().c_str());
  settings_.nodes[machine.name()] = address;
  for (Machine& each : machines_) each.settings.nodes[machine.name()] = address;
}

// Both keep their names, which may follow only after the nodes have started.
void World::swap_addresses(Machine& one, Machine& other) {
  std::swap(one.ip, other.ip);
  for (Machine* machine : {&one, &other}) {
    machine->kill(some_ms(1000));
    network_.change_name(machine->name(), machine->ip, clock_.now_ms() + some_ms(3000));
  }
}

void World::skew_clock(Machine& machine) {
  if (skewed_ == nullptr) skewed_ = &machine;
  skewed_->clock_skew_ms = (some_ms(3) - 1) * some_ms(chance(50) ? 10'000 : 10'000'000);
}

std::int64_t World::time_error_ms() const {
  if (members() == nullptr) return 0;
  return brokers_.leader()->node()->broker_clock().wall_ms() - clock_.wall_ms();
}

// The node misses some changes, and then has little more space than its old files take.
void World::limit_disk(Machine& machine) {
  if (&machine == &machines_.front() || leaders_.empty()) return;
  if (chance(70)) machine.kill(some_ms(3000));
  machine.disk_may_fill = true;
  machine.disk->set_capacity(machine.disk->bytes_used() + below(2 * shared_.sizes.fetch_reserve()));
}

void World::rot(Machine& machine) {
  const cluster::Member* member = members() == nullptr ? nullptr : members()->find(machine.name());
  if (member == nullptr || machine.disk_may_fail) return;
  may_lose_data_ = false;
  // The standby's source keeps its disk, or the standby would correctly refuse to follow forever.
  if (chance(25) && &machine != &machines_[1]) {
    trace("%s loses its disk", machine.name().c_str());
    wiped_id_ = member->id;
    wiped_ = &machine;
    machine.joins_by_itself = chance(50);
    machine.kill(some_ms(1000));
    machine.disk->crash_after(0);
    for (const std::string& name : must(machine.disk->list())) must(machine.disk->remove(name));
    return must(machine.disk->sync_directory());
  }
  machine.disk->crash_after(0);
  // Bits do not rot within the second after they were written.
  if (const auto note = replication::read_entire_file(*machine.disk, replication::kSyncedFile);
      note && replication::unseal(*note))
    machine.disk->put(replication::kSecuredFile, *note);
  const std::vector<std::string> names = must(machine.disk->list());
  const auto flipped =
      machine.disk->flip_bit(random_, chance(30) ? names[below(names.size())] : "");
  if (!flipped) return;
  trace("a bit flips in %s of %s at %lu", flipped->name.c_str(), machine.name().c_str(),
        flipped->offset);
  rotten_file_ = flipped->name;
  machine.has_rotted = brokers_.expects_damage = true;
  awaits_audit_ = chance(30);
}

// The first call takes a snapshot of one machine, and the second changes its files. No broker may
// ever notice.
void World::tamper_with_files() {
  Machine& machine = victim_ == nullptr ? any_machine() : *victim_;
  if (!may_lose_data_ || machine.disk_may_fail) return;
  machine.disk->crash_after(0);
  if (std::exchange(victim_, &machine) == nullptr) {
    old_files_ = snapshot_of(*machine.disk);
    return;
  }
  // A node without a stored manifest accepts any files, so it could not detect the change.
  const auto stored = replication::decode<replication::StoredCheckpoint>(
      replication::peek_mirrored(*machine.disk, replication::kCheckpointFile).value_or(""));
  if (!stored || stored->manifest.empty()) return;
  const cluster::Node* node = machine.node();
  const bool keeps_running = chance(30) && node != nullptr && node->consensus() != nullptr &&
                             node->status().role == "follower" && node->status().serving &&
                             &machine != brokers_.leader();
  if (!keeps_running) machine.kill(some_ms(1000));
  const std::string what = tamper(*machine.disk, old_files_, keeps_running, random_);
  trace("on %s, somebody %s", machine.name().c_str(), what.c_str());
  may_lose_data_ = false;
  has_tampered_ = true;
}

// Raft cannot survive a node that forgets what only a bare majority had, so the others are current.
void World::restore_old_directory() {
  if (victim_ == &machines_.front() || !old_files_.contains("replica.checkpoint.b")) return;
  trace("%s is restored from a snapshot", victim_->name().c_str());
  victim_->kill(some_ms(1000));
  restore_all(*victim_->disk, old_files_);
  has_tampered_ = true;
  step();
}

const cluster::Members* World::members() const {
  const cluster::Node* node = brokers_.leader() == nullptr ? nullptr : brokers_.leader()->node();
  return node == nullptr || node->consensus() == nullptr ? nullptr : &node->consensus()->members();
}

void World::operate() {
  if (members() == nullptr) return;
  std::optional<Command> command;
  Machine& other = machines_[2 + below(machines_.size() - 2)];
  if (wiped_ != nullptr) {
    const cluster::Member* known = members()->find(wiped_->name());
    if (known != nullptr && known->id != wiped_id_) {
      wiped_ = nullptr;
      return;
    }
    if (wiped_->joins_by_itself) return;
    command = {known == nullptr ? Command::Type::kAdd : Command::Type::kRemove, wiped_->name(), "",
               true};
  } else if (healed_) {
    return;
  } else if (chance(15)) {
    return brokers_.leader()->post_to_node(
        [name = other.name()](cluster::Node& node) { node.hand_over(name, "asked"); });
  } else if (members()->find(machines_.back().name()) == nullptr && chance(70)) {
    command = {Command::Type::kAdd, machines_.back().name()};
  } else if (members()->voters() > 3 && chance(50)) {
    command = {Command::Type::kRemove, other.name(), "", true};
  } else if (machines_.size() < kMachinesMax && chance(30)) {
    add_machine("n" + std::to_string(machines_.size() - 1));
  }
  if (!command) return;
  brokers_.leader()->post_to_node([command, voters = members()->voters()](cluster::Node& node) {
    // Two commands at the same moment must not reduce the cluster to fewer than three voters.
    if (node.consensus() == nullptr || node.consensus()->members().voters() != voters) return;
    const std::string refusal = node.command(*command);
    trace("command %d for %s: %s", static_cast<int>(command->type), command->name.c_str(),
          refusal.c_str());
  });
}

void World::heal() {
  trace("%ld: healing", clock_.now_ms());
  healed_ = true;
  cuts_end_at_ = 0;
  network_.loss_percent = 0;
  const bool has_slow_disks = chance(15);
  // The cluster must then elect a leader on those disks.
  if (has_slow_disks && brokers_.leader() != nullptr) brokers_.leader()->kill(some_ms(2000));
  for (Machine& machine : machines_) {
    machine.frozen_until = machine.disk_hangs_until = 0;
    machine.disk_speed = 100;
    if (has_slow_disks && chance(80)) machine.sync_ms = 50 + some_ms(250);
    machine.disk->crash_after(0);
    machine.disk->clear_faults();
    machine.disk->set_capacity(std::uint64_t{1} << 40);
  }
}

void World::check_logs() {
  for (Machine& machine : machines_) {
    const cluster::Consensus* consensus =
        machine.node() == nullptr ? nullptr : machine.node()->consensus();
    if (consensus == nullptr) continue;
    if (machine.node()->replica().is_incomplete()) {
      if (&machine == brokers_.leader())
        throw std::logic_error(machine.name() + " leads with incomplete files");
      has_discarded_ = true;
    } else if (const std::string& found = machine.node()->replica().difference(); !found.empty()) {
      if (!has_tampered_ && rotten_file_.empty())
        throw std::logic_error(machine.name() + " wrongly finds that " + found);
      has_found_difference_ = true;
    }
    const std::uint64_t term = consensus->state().term;
    if (consensus->is_leader() &&
        leaders_.try_emplace(term, machine.name()).first->second != machine.name())
      throw std::logic_error("two leaders in term " + std::to_string(term));
    const replication::EntryLog& log = machine.node()->replica().log();
    std::uint64_t& checked = checked_[machine.name()];
    for (checked = std::max(checked, log.base().index); checked < consensus->state().commit;) {
      const replication::LoggedEntry& logged = log.at(++checked);
      const std::pair own(logged.entry.log_id.term, logged.size);
      const auto [first, is_new] = committed_.try_emplace(checked, own);
      if (first->second != own)
        throw std::logic_error(machine.name() + " has committed another entry " +
                               std::to_string(checked));
      changes_of_members_ +=
          is_new && logged.entry.type == replication::Entry::Type::kMembers ? 1 : 0;
    }
  }
}

// Checks that a broker could take over with the standby's files if the power failed now.
void World::check_standby_is_usable() {
  Machine& standby = machines_.front();
  if (!rotten_file_.empty()) return;
  standby.cut_power(0);
  FakeDisk clone;
  for (const std::string& name : must(standby.disk->list()))
    clone.put(name, must(replication::read_entire_file(*standby.disk, name)));
  try {
    const bool verifies = replication::compare_with_log(clone).empty();
    const std::string found = replication::apply_entire_log(clone).difference;
    if (!has_tampered_ && (!verifies || !found.empty()))
      throw std::logic_error("the standby wrongly finds a difference: " + found);
    if (!found.empty()) return;
  } catch (const replication::ReplicaError& error) {
    if (standby_was_usable_) throw std::logic_error(std::string("the standby ") + error.what());
    return;
  }
  standby_was_usable_ = true;
  if (inspect(clone).damage_reported) throw std::logic_error("the standby is damaged");
}

std::string World::difference() {
  if (members() == nullptr) return "there is no leader";
  if (members()->voters() < members()->all.size()) return "a learner does not get to vote";
  if (std::abs(time_error_ms()) > 2 * replication::kClockToleranceMs) return "the time is wrong";
  auto wanted = files_of(*brokers_.leader()->disk);
  // Waiting for the audit is slow, so most runs ignore corruption that no broker has found.
  const std::string ignored = awaits_audit_ ? "" : rotten_file_;
  wanted.erase(ignored);
  for (Machine& machine : machines_) {
    const cluster::Member* member = members()->find(machine.name());
    if (&machine != &machines_.front() && member == nullptr) continue;
    if (member != nullptr && member->address != machine.address())
      return machine.name() + " is listed with an old address";
    auto files = files_of(*machine.disk);
    files.erase(ignored);
    const auto [own, leaders] =
        std::mismatch(files.begin(), files.end(), wanted.begin(), wanted.end());
    if (own != files.end())
      return machine.name() + " has another " + own->first + " than the leader";
    if (leaders != wanted.end()) return machine.name() + " lacks " + leaders->first;
  }
  return "";
}

}  // namespace leveret::sim
