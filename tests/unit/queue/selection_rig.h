#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "config/rule/parser.h"
#include "queue/message_queue.h"

namespace leveret::queue::test {

// Test messages have their colour as routing key, and their group as exchange name.
class NameReader final : public FieldReader, private config::rule::FieldSource {
 public:
  config::rule::FieldSource& open(const Message& message) override {
    message_ = &message;
    budget() = config::rule::WorkBudget();
    return *this;
  }
  // How often a rule has asked for a colour.
  std::uint64_t evaluations = 0;

 private:
  config::rule::Value get(const config::rule::Field& field) override {
    const bool is_colour = field.kind == config::rule::Field::Kind::kRoutingKey;
    evaluations += is_colour ? 1 : 0;
    const std::string_view text = is_colour ? message_->routing_key() : message_->exchange();
    if (text == "costly") budget().spend(2 * config::rule::kMessageWorkMax);
    return text.empty() ? config::rule::Value() : config::rule::Value::of_text(text);
  }
  config::rule::Elements get_each(const config::rule::Field&) override { return {}; }

  const Message* message_ = nullptr;
};

inline constexpr std::string_view kNoProperties("\0\0", 2);

inline std::shared_ptr<const Selector> selector_of(std::string_view rule) {
  std::string error;
  return std::make_shared<Selector>(
      std::make_shared<config::rule::Expression>(config::rule::parse(rule, &error).value()));
}

}  // namespace leveret::queue::test
