#include "exchange/content/message_body.h"

#include <utility>

#include "config/rule/text_functions.h"
#include "exchange/content/binary_json.h"
#include "protocol/amqp10/stored_form.h"
#include "protocol/base/large_scratch.h"
#include "protocol/properties.h"
#include "protocol/utf8.h"

namespace leveret::exchange {

namespace {

bool is_empty_or_scalar(std::string_view json) {
  json = json.substr(0, json.find_last_not_of(std::string_view(" \t\r\n\0", 5)) + 1);
  return json.empty() || json == "null" || json == "true" || json == "false" ||
         (json.starts_with('"') && json.ends_with('"')) ||
         config::rule::number_in(json).is_number();
}

}  // namespace

void MessageBody::shrink() {
  forget();
  is_chosen_ = has_used_json_ = false;
  json_.shrink();
  compressed_.shrink();
  if (converted_.capacity() > LargeScratch::kKeptBytes) std::string().swap(converted_);
}

config::rule::Value MessageBody::bytes(Budget& budget) {
  if (!std::exchange(is_chosen_, true)) problem_ = choose_bytes(budget);
  if (problem_ == ReadProblem::kTooLarge || problem_ == ReadProblem::kCorrupt)
    return config::rule::Value::of_problem(problem_);
  return config::rule::Value::of_text(bytes_);
}

config::rule::Value MessageBody::text(Budget& budget) {
  const config::rule::Value all = bytes(budget);
  if (!all.exists()) return all;
  if (!is_utf8_) {
    if (!budget.spend(bytes_.size() / 2)) return {};
    is_utf8_ = protocol::valid_utf8(bytes_);
  }
  if (*is_utf8_) return all;
  return config::rule::Value::of_problem(refine(ReadProblem::kNotText));
}

JsonBody* MessageBody::json(Budget& budget) {
  if (has_used_json_) return is_json_ ? &json_ : nullptr;
  if (!bytes(budget).exists()) return nullptr;
  if (!is_json_open_) {
    open_json(budget);
    is_json_ = !json_.has_error();
  }
  // The rule of another consumer has a new budget, and must try again.
  has_used_json_ = is_json_open_ = !budget.exceeded();
  return has_used_json_ && is_json_ ? &json_ : nullptr;
}

// Many producers declare a wrong type or none, so JSON in UTF-8 is tried first.
void MessageBody::open_json(Budget& budget) {
  has_no_fields_ = false;
  json_.open(bytes_, budget);
  if (!json_.has_error() || budget.exceeded()) return;
  const bool is_converted = format().syntax == BodyFormat::Syntax::kJson
                                ? charsets_.decode(bytes_, format().charset, budget, &converted_)
                                : binary_to_json(format().syntax, bytes_, budget, &converted_);
  if (is_converted) json_.open(converted_, budget);
  has_no_fields_ = is_empty_or_scalar(is_converted ? converted_ : bytes_);
  constexpr std::size_t kKeptBytesMax = 256 << 10;
  if (converted_.capacity() > kKeptBytesMax) std::string().swap(converted_);
}

ReadProblem MessageBody::find_problem() {
  if (problem_ == ReadProblem::kTooLarge || problem_ == ReadProblem::kCorrupt) return problem_;
  const bool is_malformed = has_used_json_ && json_.has_error() && !has_no_fields_;
  return is_malformed ? refine(ReadProblem::kMalformed) : ReadProblem::kNone;
}

ReadProblem MessageBody::refine(ReadProblem problem) {
  if (format().compression == BodyFormat::Compression::kUnsupported)
    return ReadProblem::kUnknownCompression;
  if (format().compression == BodyFormat::Compression::kDeflate && !decompresses_)
    return ReadProblem::kCompressed;
  return problem;
}

const BodyFormat& MessageBody::format() {
  if (format_) return *format_;
  protocol::BasicProperties properties;
  protocol::parse_properties(request_->properties, &properties);
  return format_.emplace(BodyFormat::read(properties.content_type.value_or(""),
                                          properties.content_encoding.value_or(""),
                                          request_->headers));
}

ReadProblem MessageBody::choose_bytes(Budget& budget) {
  using Result = CompressedBody::Result;
  bytes_ = protocol::amqp10::unwrapped_body(request_->properties, request_->body);
  if (decompresses_ && format().compression == BodyFormat::Compression::kDeflate) {
    // An earlier exchange may have given up at a lower limit.
    if (!decompression_ ||
        (decompression_->result == Result::kTooLarge && decompression_->bytes_max < bytes_max_)) {
      const Result result = compressed_.decompress(bytes_, bytes_max_, budget);
      decompression_ = {result, bytes_max_,
                        result == Result::kInvalid && bytes_.size() <= bytes_max_ &&
                            protocol::valid_utf8(bytes_)};
    }
    if (decompression_->result == Result::kTooLarge) return ReadProblem::kTooLarge;
    if (decompression_->result == Result::kComplete) {
      bytes_ = compressed_.text();
    } else if (!decompression_->is_plain_text) {
      return ReadProblem::kCorrupt;
    }
  }
  return bytes_.size() > bytes_max_ ? ReadProblem::kTooLarge : ReadProblem::kNone;
}

}  // namespace leveret::exchange
