#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "config/rule/evaluate.h"
#include "config/rule/expression.h"
#include "queue/message/message.h"

namespace leveret::queue {

// The x-rule of a consumer. Consumers with the same fingerprint share one scan of the queue.
struct Selector {
  explicit Selector(std::shared_ptr<const config::rule::Expression> parsed)
      : rule(std::move(parsed)), fingerprint(config::rule::fingerprint(*rule)) {}

  std::shared_ptr<const config::rule::Expression> rule;
  std::string fingerprint;
};

// Lets a queue read the fields of messages, and limits the time that it spends on them. All queues
// of an event loop share one reader.
class FieldReader {
 public:
  virtual ~FieldReader() = default;

  // The result is valid until the next call, and only while `message` lives.
  virtual config::rule::FieldSource& open(const Message& message) = 0;
  // As open(), but the header x-delivery-count has this value.
  virtual config::rule::FieldSource& open_returned(const Message& message,
                                                   std::uint32_t /*delivery_count*/) {
    return open(message);
  }
  // Whether a rule has needed the body of the open message, and that is too large.
  virtual bool has_refused_large_body() { return false; }
  // Reads a field of a body that is too large for rules, and spends the work. Returns NULL for
  // other fields and bodies. The result is valid until the next call, and only while `message`
  // lives.
  virtual config::rule::Value read_large_body(const Message& /*message*/,
                                              const config::rule::Field& /*field*/) {
    return {};
  }
  // Frees the working memory that a large message has left. No message is open afterwards.
  virtual void shrink() {}

  // `units` are those of config::rule::WorkBudget, about a nanosecond each.
  void spend(std::uint64_t units) { spent_ += units; }
  std::uint64_t spent() const { return spent_; }
  // False: the queue must stop scanning until the owner has called allow().
  bool has_time() const { return spent_ < allowed_; }
  void allow(std::uint64_t units) {
    spent_ = 0;
    allowed_ = units;
  }

 private:
  std::uint64_t spent_ = 0;
  std::uint64_t allowed_ = UINT64_MAX;
};

}  // namespace leveret::queue
