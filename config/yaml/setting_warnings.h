#pragma once

#include <string_view>

#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_reader.h"

namespace leveret::config {

// Adds notices for secrets and limits that are valid but probably not what was meant, and for
// sections that have no effect.
void warn_about_settings(const YamlFields& top, Configuration* configuration);

// `echo secret | base64` puts a line break into a Kubernetes Secret.
inline bool ends_with_line_break(std::string_view secret) {
  return secret.ends_with('\n') || secret.ends_with('\r');
}
// Continues a sentence that begins with the name of a variable or a key.
inline constexpr const char* kLineBreakInSecret =
    "ends with a line break, which is part of the secret; create the value with `echo -n`";

}  // namespace leveret::config
