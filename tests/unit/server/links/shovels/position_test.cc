#include "server/links/shovels/position.h"

#include <cstdint>
#include <gtest/gtest.h>

#include "protocol/field_table.h"

namespace leveret::server::position_test {
namespace {

// The rows are spelled out, because they are the format of existing data directories.
TEST(ShovelPosition, ReadsStoredRowsAndIgnoresAnUnknownKind) {
  config::StoredDefinitions stored;
  const auto add = [&](const char* name, std::int64_t kind, config::Origin origin) {
    protocol::FieldTableBuilder row;
    row.string("source", "log").int64("kind", kind).int64("offset", 41).int64("since", 7);
    row.int64("delete_after", 10).int64("remaining", 3);
    stored.parameters.push_back({{"/", "shovel-position", name, row.take()}, origin});
  };
  add("valid", 3, config::Origin::kConfiguration);
  add("unknown kind", 4, config::Origin::kConfiguration);
  add("stored by a client", 3, config::Origin::kClient);

  const ShovelPositions expected{
      {{"/", "shovel", "valid"}, {"log", StreamPosition::Kind::kOffset, 41, 7, 10, 3}},
      {{"/", "shovel", "unknown kind"}, {}}};
  EXPECT_EQ(stored_shovel_positions(stored), expected);
}

}  // namespace
}  // namespace leveret::server::position_test
