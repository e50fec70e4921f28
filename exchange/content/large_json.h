#pragma once

#include <string_view>

#include "config/rule/expression.h"
#include "exchange/content/json_body.h"

namespace leveret::exchange {

// Finds one value in a JSON text of any size. JsonBody needs several times the size of its text in
// memory. This class copies only the value, and reads no further than to its end. It does not
// validate what it skips. Not thread-safe.
class LargeJson {
 public:
  // As JsonBody::find(). Text in the result is valid until the next call, and while `text` lives.
  config::rule::Value find(std::string_view text, const config::rule::Field& field);
  // How far the last find() has read.
  std::size_t bytes_read() const { return at_; }
  // See JsonBody::shrink().
  void shrink() { decoder_.shrink(); }

 private:
  bool enter_member(std::string_view name);
  bool enter_element(std::size_t index);
  // Skips white space, and then `expected` if that is the next character.
  bool take(char expected);
  std::string_view take_value();
  void skip_space();
  void skip_string();
  config::rule::Value decode(std::string_view value);

  std::string_view text_;
  std::size_t at_ = 0;
  JsonBody decoder_;
};

}  // namespace leveret::exchange
