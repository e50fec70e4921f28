#include "server/core/clients/names.h"

#include "protocol/base/crypto.h"

namespace leveret::server {

std::string random_name(std::string_view prefix) {
  // The name must not be guessable: direct reply-to relies on that.
  return std::string(prefix) + random_text(22);
}

std::string strip_line_ends(std::string_view name) {
  std::string stripped;
  stripped.reserve(name.size());
  for (char c : name) {
    if (c != '\r' && c != '\n') stripped += c;
  }
  return stripped;
}

}  // namespace leveret::server
