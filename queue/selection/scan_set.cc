#include "queue/selection/scan_set.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "config/rule/expression_parts.h"
#include "queue/selection/selector.h"

namespace leveret::queue {
namespace scan_sets {
namespace {

// Limits the memory for a consumer that takes nothing.
constexpr std::uint64_t kNotesMax = 1024;

struct GroupEntry : config::rule::IndexEntry {
  ConsumerGroup* group = nullptr;
};

std::uint64_t id_of(const ConsumerGroup& group) {
  return reinterpret_cast<std::uintptr_t>(&group);
}

const config::rule::Expression& rule_of(const ConsumerGroup& group) {
  static const config::rule::Expression kAlways =
      config::rule::constant(config::rule::Value::of_boolean(true));
  return group.selector ? *group.selector->rule : kAlways;
}

// `count` is the number of groups that have the flag.
void set_counted(bool value, bool* flag, std::size_t* count) {
  if (std::exchange(*flag, value)) --*count;
  if (value) ++*count;
}

}  // namespace
}  // namespace scan_sets

ScanSet::ScanSet(ConsumerSet& consumers) : consumers_(consumers) {
  consumers_.report_to(this);
  for (const auto& group : consumers_.groups()) add(*group);
}

ScanSet::~ScanSet() {
  consumers_.report_to(nullptr);
  for (const auto& group : consumers_.groups()) group->sharing = {};
}

void ScanSet::add(Group& group) {
  const scan_sets::GroupEntry entry{{.id = scan_sets::id_of(group)}, &group};
  index_.add_rule(std::make_shared<scan_sets::GroupEntry>(entry), scan_sets::rule_of(group));
  if (group.selector) ++rules_;
  update(group);
}

void ScanSet::remove(Group& group) {
  index_.remove_rule(scan_sets::id_of(group), scan_sets::rule_of(group));
  if (group.selector) --rules_;
  set_sharing(group, false);
  std::erase(listed_, &group);
}

void ScanSet::update(Group& group) {
  Group::Sharing& state = group.sharing;
  scan_sets::set_counted(state.is_on && !group.ready.empty(), &state.has_credit, &with_credit_);
  scan_sets::set_counted(state.is_on && group.scan.notes() > 0, &state.has_notes, &with_notes_);
  if (state.needs_listing() && !std::exchange(state.is_listed, true)) listed_.push_back(&group);
}

void ScanSet::set_sharing(Group& group, bool shares) {
  scan_sets::set_counted(shares, &group.sharing.is_on, &sharing_);
  if (shares) group.scan.restart_at(Scan::kOnlyNotes);
  update(group);
}

void ScanSet::refresh_listed(std::uint64_t last_seq) {
  std::erase_if(listed_, [&](Group* group) {
    if (group->sharing.is_on) {
      update(*group);
    } else if (may_share() && group->scan.has_seen_all(last_seq)) {
      if (sharing_ == 0) shared_.restart_at(last_seq);
      set_sharing(*group, true);
    }
    group->sharing.is_listed = group->sharing.needs_listing();
    return !group->sharing.is_listed;
  });
}

void ScanSet::restart() {
  misses_ = 0;
  shared_.restart_at(0);
  for (const auto& group : consumers_.groups()) {
    group->scan.restart_at(0);
    set_sharing(*group, may_share());
  }
}

void ScanSet::merge_if_cheaper(std::uint64_t ready, bool is_paged) {
  constexpr std::uint64_t kMissesPerLookUp = 4;
  const std::size_t groups = consumers_.groups().size();
  const std::size_t alone = groups - sharing_;
  if (!may_share() || alone < kSharingRulesMin) {
    misses_ = 0;
    return;
  }
  // With a longer backlog, the groups would soon have too many notes and part again.
  if (ready > groups * scan_sets::kNotesMax) return;
  // Groups that are up to date should not wait for the disk because of a minority.
  if (is_paged && alone < sharing_) return;
  if (misses_ > kMissesPerLookUp * (ready + groups)) restart();
}

const std::vector<ScanSet::Candidate>& ScanSet::find(config::rule::FieldSource& message) {
  candidates_.clear();
  search_.begin(config::rule::Wanted::kAll);
  search_.find(index_, message, *this);
  if (!message.budget().exceeded()) return candidates_;
  // One costly rule must not keep the message from the others, so each is evaluated by itself.
  candidates_.clear();
  for (const auto& group : consumers_.groups()) {
    if (group->sharing.is_on) candidates_.push_back({group.get(), false});
  }
  return candidates_;
}

bool ScanSet::visit(const config::rule::IndexEntry& entry, bool is_certain) {
  Group* group = static_cast<const scan_sets::GroupEntry&>(entry).group;
  if (group->sharing.is_on) candidates_.push_back({group, is_certain});
  return is_certain;
}

// The evaluation of the rule will count the problem.
void ScanSet::visit_unread(const config::rule::IndexEntry& entry, bool /*is_certain*/,
                           config::rule::ReadProblem /*problem*/) {
  const Group* group = static_cast<const scan_sets::GroupEntry&>(entry).group;
  if (std::ranges::count(candidates_, group, &Candidate::group) == 0) visit(entry, false);
}

void ScanSet::note(Group& group, MessagePlace place) {
  if (group.scan.notes() < scan_sets::kNotesMax) {
    group.scan.note(place.level, place.seq);
    update(group);
  } else {
    group.scan.continue_from(shared_);
    set_sharing(group, false);
  }
}

}  // namespace leveret::queue
