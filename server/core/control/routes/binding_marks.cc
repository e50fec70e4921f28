#include "server/core/control/routes/binding_marks.h"

#include "protocol/base/words.h"
#include "server/core/control/turn.h"

namespace leveret::server {
namespace {

constexpr std::int64_t kMarksPerBlock = 256;
constexpr const char* kMarksComponent = "binding-marks";

}  // namespace

void BindingMarks::load(const config::StoredDefinitions& stored) {
  for (const auto& [row, origin] : stored.parameters) {
    if (origin != config::Origin::kConfiguration || row.component != kMarksComponent) continue;
    const auto [number, vhost] = split_at(row.name, ' ');
    const auto block = whole_number<std::int64_t>(number);
    if (block && std::ssize(row.value) == kMarksPerBlock)
      blocks_[{std::string(vhost), *block}] = row.value;
  }
}

BindingMark BindingMarks::of(const std::string& vhost, std::int64_t ordinal) const {
  const auto at = blocks_.find({vhost, ordinal / kMarksPerBlock});
  if (at == blocks_.end()) return BindingMark::kNone;
  return static_cast<BindingMark>(at->second[static_cast<std::size_t>(ordinal % kMarksPerBlock)]);
}

std::set<std::int64_t> BindingMarks::ordinals_with(const std::string& vhost,
                                                   BindingMark mark) const {
  std::set<std::int64_t> found;
  for (auto at = blocks_.lower_bound({vhost, 0}); at != blocks_.end() && at->first.first == vhost;
       ++at) {
    std::int64_t ordinal = at->first.second * kMarksPerBlock;
    for (const char byte : at->second) {
      if (byte == static_cast<char>(mark)) found.insert(found.end(), ordinal);
      ++ordinal;
    }
  }
  return found;
}

void BindingMarks::set(Turn& turn, const std::string& vhost, std::int64_t ordinal, BindingMark mark,
                       bool is_stored) {
  const BindingMark before = of(vhost, ordinal);
  if (before == mark) return;
  const BlockName block{vhost, ordinal / kMarksPerBlock};
  const auto position = static_cast<std::size_t>(ordinal % kMarksPerBlock);
  put(block, position, mark);
  if (is_stored) changed_.insert(block);
  turn.record_undo([this, block, position, before] { put(block, position, before); });
}

void BindingMarks::put(const BlockName& block, std::size_t position, BindingMark mark) {
  std::string& marks = blocks_.try_emplace(block, kMarksPerBlock, '\0').first->second;
  marks[position] = static_cast<char>(mark);
  if (marks.find_first_not_of('\0') == std::string::npos) blocks_.erase(block);
}

void BindingMarks::finish_turn(Turn& turn) {
  for (const BlockName& block : changed_) {
    const auto at = blocks_.find(block);
    const config::Change put = config::put_parameter(
        {"", kMarksComponent, std::to_string(block.second) + " " + block.first,
         at == blocks_.end() ? "" : at->second},
        config::Origin::kConfiguration);
    turn.record_always(at == blocks_.end() ? config::removal(put) : put);
  }
  changed_.clear();
}

}  // namespace leveret::server
