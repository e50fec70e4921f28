#include "server/links/shovels/position.h"

#include <string_view>
#include <utility>

#include "protocol/field_table.h"
#include "server/core/control/control.h"

namespace leveret::server {
namespace {

// The row is a parameter of this component. Its origin keeps it out of the catalog, so it is never
// listed or exported, and saving it does not cost a change of the registry.
constexpr const char* kPositionComponent = "shovel-position";
constexpr config::Origin kPositionOrigin = config::Origin::kConfiguration;

std::string encode_position(const StreamPosition& position) {
  protocol::FieldTableBuilder table;
  table.string("source", position.source).int64("kind", static_cast<std::int64_t>(position.kind));
  table.int64("offset", position.offset).int64("since", position.since_s);
  table.int64("delete_after", position.delete_after).int64("remaining", position.remaining);
  return table.take();
}

StreamPosition decode_position(protocol::FieldTable table) {
  const std::int64_t kind = table.integer_or("kind", -1);
  if (kind < 0 || kind > static_cast<std::int64_t>(StreamPosition::Kind::kOffset)) return {};
  return {std::string(table.string_or("source")), static_cast<StreamPosition::Kind>(kind),
          table.integer_or("offset", 0),          table.integer_or("since", 0),
          table.integer_or("delete_after", -1),   table.integer_or("remaining", -1)};
}

}  // namespace

ShovelPositions stored_shovel_positions(const config::StoredDefinitions& stored) {
  ShovelPositions positions;
  for (const auto& [row, origin] : stored.parameters) {
    if (row.component != kPositionComponent || origin != kPositionOrigin) continue;
    positions[{row.vhost, config::ParameterDefinition::kShovel, row.name}] =
        decode_position(protocol::FieldTable(row.value));
  }
  return positions;
}

SavedPosition::SavedPosition(Loop& control, config::CatalogKey shovel, StreamPosition position)
    : control_(control), shovel_(std::move(shovel)), position_(std::move(position)) {}

StreamPosition SavedPosition::get() const {
  const Lock lock(mutex_);
  return position_;
}

void SavedPosition::save(const StreamPosition& position) {
  const Lock lock(mutex_);
  if (discarded_ || position == position_) return;
  position_ = position;
  write();
}

void SavedPosition::discard() {
  const Lock lock(mutex_);
  discarded_ = true;
  if (std::exchange(position_, {}) != StreamPosition()) write();
}

void SavedPosition::write() {
  config::Change change = config::put_parameter(
      {shovel_[0], kPositionComponent, shovel_[2], encode_position(position_)}, kPositionOrigin);
  change.remove = position_ == StreamPosition();
  control_.post(
      [change = std::move(change)](Loop& loop) { loop.part<Control>().turn.record(change); });
}

}  // namespace leveret::server
