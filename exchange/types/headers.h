#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "config/rule/index/rule_index.h"
#include "exchange/matcher.h"
#include "exchange/types/header_condition.h"
#include "protocol/amqp_error.h"
#include "protocol/base/persistent/string_map.h"
#include "protocol/field_table.h"

namespace leveret::exchange {

// Refuses an x-match that is none of the four, with RabbitMQ's 406 text.
std::optional<protocol::AmqpError> validate_headers_binding(const protocol::FieldTable& arguments);

// Destinations whose binding arguments match the message's headers.
//
// x-match: `all` (the default) or `any` of the arguments, without those whose names begin with
// `x-`; `all-with-x` or `any-with-x` of the arguments, without x-match itself.
//
// Bindings with the same conditions share an entry of a RuleIndex. A binding with `any` counts as
// one binding for each of its conditions.
class HeadersMatcher final : public Matcher {
 public:
  std::unique_ptr<Matcher> clone() const override;
  void add(const BoundKey& binding) override;
  void remove(const BoundKey& binding) override;
  void match(const RouteRequest& request, MatchContext& context) const override;
  bool looks_beyond_keys() const override { return true; }

 private:
  struct Entry : config::rule::IndexEntry {
    SharedString conditions;  // Encoded. A message must meet all of them.
    DestinationSet destinations;
  };
  struct Rule {
    bool any = false;
    std::vector<HeaderCondition> conditions;
  };

  static Rule parse(std::string_view arguments);
  void change(const BoundKey& binding, bool adds);
  void change_entry(std::span<const HeaderCondition> conditions, const Destination& destination,
                    bool adds);

  config::rule::RuleIndex index_;
  StringMap<std::shared_ptr<const Entry>> entries_;  // By their conditions.
  std::uint64_t last_id_ = 0;
};

}  // namespace leveret::exchange
