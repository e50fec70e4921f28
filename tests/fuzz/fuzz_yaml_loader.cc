#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "config/yaml/config_check.h"
#include "config/yaml/yaml_loader.h"

namespace fuzz_yaml_loader {

// Any bytes either load or throw ConfigError.
extern "C" int leveret_fuzz_yaml_loader(const std::uint8_t* data, std::size_t size) {
  // A check continues after errors, and so reaches states that a start does not.
  std::optional<leveret::config::ConfigCheck> check;
  if (size % 2 == 1) check.emplace(/*without_secrets=*/size % 4 == 1);
  try {
    leveret::config::load_yaml(std::string(reinterpret_cast<const char*>(data), size), "fuzz");
  } catch (const leveret::config::ConfigError&) {
  }
  return 0;
}

}  // namespace fuzz_yaml_loader
