#pragma once

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/url.h"
#include "protocol/field_table.h"

namespace leveret::config {

// Reads the keys of a shovel or a federation upstream. Each key that is read is removed, so the
// remaining keys are the unknown ones. The tables must outlive this object. An invalid value
// throws std::invalid_argument, whose text names the key and never shows the value.
class LinkKeys {
 public:
  explicit LinkKeys(protocol::FieldTable table) { add_defaults(table); }

  // Neither function replaces a key that is already there.
  void add_defaults(protocol::FieldTable table);
  void rename(const std::string& from, const std::string& to);

  [[noreturn]] static void refuse(const std::string& key, const std::string& expected);
  // A null value counts as a missing key.
  std::optional<protocol::FieldValue> take(const std::string& key);
  std::optional<std::string> name(const std::string& key);
  // The first choice is the default.
  std::string choice(const std::string& key, std::initializer_list<std::string_view> choices);
  std::string ack_mode(const std::string& key) {
    return choice(key, {"on-confirm", "on-publish", "no-ack"});
  }
  bool flag(const std::string& key);
  std::optional<std::int64_t> integer(const std::string& key, std::int64_t min, std::int64_t max);
  std::int64_t count(const std::string& key, std::int64_t otherwise) {
    return integer(key, 0, UINT16_MAX).value_or(otherwise);
  }
  std::chrono::milliseconds seconds(const std::string& key, std::chrono::milliseconds otherwise);
  std::string table(const std::string& key);
  // At least one AMQP URI.
  std::vector<Url> uris(const std::string& key);
  // Refuses the keys that were not read. `subject` is, for example, "a shovel".
  void finish(const std::string& subject) const;

 private:
  std::map<std::string, protocol::FieldValue> left_;
};

// Throws std::invalid_argument for a URI that has a port or TLS, but no host.
void check_uri_hosts(const std::string& key, const std::vector<Url>& uris);

}  // namespace leveret::config
