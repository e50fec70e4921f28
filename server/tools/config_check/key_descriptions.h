#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace leveret::server {

// What the tables of the embedded manual say about keys, as plain text. A result is empty if no
// table has the key.
class KeyDescriptions {
 public:
  KeyDescriptions();

  // `heading` is a heading of configuration.md.
  std::string of_key(std::string_view heading, std::string_view key) const;
  // An argument of a queue or an exchange, or a policy key.
  std::string of_argument(std::string_view name) const;

 private:
  void read_page(const std::string& page, bool by_heading);

  std::map<std::pair<std::string, std::string>, std::string> texts_;  // by heading and key
};

}  // namespace leveret::server
