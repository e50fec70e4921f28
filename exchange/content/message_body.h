#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "config/rule/read_problem.h"
#include "exchange/content/body_format.h"
#include "exchange/content/charset_decoder.h"
#include "exchange/content/compressed_body.h"
#include "exchange/content/json_body.h"
#include "exchange/router.h"

namespace leveret::exchange {

// The body of one message at a time, in the forms that rules read. Each form is made when a rule
// first needs it. The class is not thread-safe.
class MessageBody {
 public:
  using Budget = config::rule::WorkBudget;

  // Starts a new message.
  void forget() {
    format_.reset();
    decompression_.reset();
    forget_forms();
  }

  // As forget(), and frees the buffers that a large body has left.
  void shrink();

  // See MessageFields::show(). Returns false if the values that were read before are now invalid.
  bool show(const RouteRequest& request, std::uint64_t bytes_max, bool decompresses) {
    request_ = &request;
    bytes_max_ = bytes_max;
    is_chosen_ = has_used_json_ = false;
    problem_ = ReadProblem::kNone;
    if (decompresses == decompresses_) return true;
    decompresses_ = decompresses;
    forget_forms();
    return false;
  }

  // These return Value::of_problem() or null if the body cannot be read in that form.
  config::rule::Value bytes(Budget& budget);
  config::rule::Value text(Budget& budget);
  JsonBody* json(Budget& budget);

  // What has kept a rule from reading the bytes or the fields of the body since show().
  ReadProblem problem() { return is_chosen_ ? find_problem() : ReadProblem::kNone; }

 private:
  struct Decompression {
    CompressedBody::Result result;
    std::uint64_t bytes_max;
    bool is_plain_text;  // The message only claims to be compressed.
  };

  void forget_forms() {
    is_utf8_.reset();
    is_json_open_ = false;
  }
  const BodyFormat& format();
  // Sets bytes_, or returns why it cannot.
  ReadProblem choose_bytes(Budget& budget);
  void open_json(Budget& budget);
  ReadProblem find_problem();
  // Names the compression instead, if the body has one that was not undone.
  ReadProblem refine(ReadProblem problem);

  // Since show().
  const RouteRequest* request_ = nullptr;
  std::uint64_t bytes_max_ = 0;
  bool decompresses_ = false;
  bool is_chosen_ = false;
  bool has_used_json_ = false;
  ReadProblem problem_ = ReadProblem::kNone;
  std::string_view bytes_;

  std::optional<BodyFormat> format_;
  std::optional<bool> is_utf8_;
  bool is_json_open_ = false;
  bool is_json_ = false;
  bool has_no_fields_ = false;  // It is empty, or a single value.
  JsonBody json_;
  CompressedBody compressed_;
  std::optional<Decompression> decompression_;  // The last attempt for this message.
  CharsetDecoder charsets_;
  std::string converted_;
};

}  // namespace leveret::exchange
