#include "server/tools/ctl/migrate/delivery_limits.h"

#include <cstddef>
#include <fmt/format.h>

#include "protocol/base/crypto.h"
#include "protocol/base/words.h"

namespace leveret::ctl::migration {
namespace {

std::string literal_pattern(std::string_view name) {
  constexpr std::string_view kSpecial = R"(\^$.|?*+()[]{})";
  std::string pattern;
  for (const char c : name) {
    if (kSpecial.find(c) != std::string_view::npos) pattern += '\\';
    pattern += c;
  }
  return pattern;
}

void put_delivery_limit_policy(const NewBroker& to, const std::string& vhost,
                               const std::string& pattern, std::int64_t limit) {
  const std::string body = server::json_object([&](JsonWriter& out) {
    out.field("pattern", pattern).field("apply-to", "quorum_queues");
    out.field("priority", INT32_MIN).field("merge", true);
    out.object("definition", [&] { out.field("delivery-limit", limit); });
  });
  to.request("PUT",
             fmt::format("policies/{}/{}{}", percent_encode(vhost), kDeliveryLimitPolicy,
                         encode_hex(sha256(pattern).substr(0, 6))),
             body, /*may_be_missing=*/true);
}

}  // namespace

std::optional<std::int64_t> missing_delivery_limit(const OldBroker& from,
                                                   const QueueFacts& original,
                                                   const QueueFacts& copy) {
  if (original.type() != "quorum" || copy.type() != "quorum" || original.sets("delivery-limit") ||
      copy.sets("delivery-limit") || copy.row().has("delivery_limit"))
    return std::nullopt;
  // The column is part of the statistics, and holds a word if there is no limit.
  if (original.row().has("delivery_limit")) return original.row().get("delivery_limit").integer();
  const std::string version = from.overview().text_or("rabbitmq_version");
  if (from.is_leveret() || whole_number<int>(split_at(version, '.').first).value_or(0) < 4)
    return std::nullopt;
  return kDefaultDeliveryLimit;
}

void set_delivery_limit(const NewBroker& to, const std::string& vhost,
                        const std::vector<std::string>& queues, std::int64_t limit) {
  // The size of a compiled pattern is limited.
  constexpr std::size_t kPatternBytes = 2000;
  std::string names;
  for (const std::string& queue : queues) {
    names.append(names.empty() ? "" : "|").append(literal_pattern(queue));
    if (names.size() < kPatternBytes && &queue != &queues.back()) continue;
    put_delivery_limit_policy(to, vhost, fmt::format("^({})$", names), limit);
    names.clear();
  }
}

}  // namespace leveret::ctl::migration
