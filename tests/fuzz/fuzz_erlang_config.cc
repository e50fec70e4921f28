#include <cstddef>
#include <cstdint>
#include <string_view>

#include "config/rabbitmq/erlang_config.h"

namespace fuzz_erlang_config {

// Any bytes give a list of settings.
extern "C" int leveret_fuzz_erlang_config(const std::uint8_t* data, std::size_t size) {
  using namespace leveret::config;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  for (const ErlangSetting& setting : settings_of_erlang_file(text)) may_restrict_access(setting);
  for (const ErlangSetting& setting : settings_of_erlang_arguments(text))
    may_restrict_access(setting);
  return 0;
}

}  // namespace fuzz_erlang_config
