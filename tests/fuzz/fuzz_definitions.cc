#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "config/model/password.h"
#include "protocol/base/assert.h"
#include "server/management/api/definitions/import.h"

namespace fuzz_definitions {

// A file is refused or planned, and what it brings has no orphan and can be exported as JSON.
extern "C" int leveret_fuzz_definitions(const std::uint8_t* data, std::size_t size) {
  using namespace leveret;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  config::Catalog catalog;
  try {
    server::Import plan(
        server::JsonFields::parse(input), std::nullopt,
        {{}, "file", std::string(config::kSaltedSha256), "guest", server::read_parameter});
    catalog = plan.add_to({});
    plan.object_names();
    plan.plan({});
  } catch (const std::invalid_argument&) {
    return 0;
  }
  config::Catalog tidied = catalog;
  tidied.drop_orphans();
  LEVERET_ASSERT(tidied == catalog);
  for (const config::ParameterDefinition& it : server::all_parameters(catalog)) {
    const std::string json =
        server::json_object([&](server::JsonWriter& out) { server::write_fields(out, it); });
    LEVERET_ASSERT(server::JsonFields::parse(json).has("name"));
  }
  return 0;
}

}  // namespace fuzz_definitions
