#pragma once

#include <memory>
#include <string_view>

#include "config/rule/expression.h"

namespace leveret::exchange {

// Finds values in one JSON text after the other, with simdjson's On Demand: the text is scanned
// once for its structure, and only what is asked for is decoded. So a mistake in a part that is
// skipped may go unnoticed. Keeps its memory from text to text. One thread.
class JsonBody {
 public:
  JsonBody();
  ~JsonBody();

  void open(std::string_view text);
  // NULL if the text is no JSON or has nothing there; of two members with one name, the first.
  // The field, and text in the result, live until the next open().
  config::rule::Value find(const config::rule::Field& field);

 private:
  class Reader;
  std::unique_ptr<Reader> reader_;
};

}  // namespace leveret::exchange
