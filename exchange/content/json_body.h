#pragma once

#include <memory>
#include <string_view>

#include "config/rule/expression.h"
#include "config/rule/work_budget.h"

namespace leveret::exchange {

// Finds values in one JSON text after the other, with simdjson's On Demand: the text is scanned
// once for its structure, and only what is asked for is decoded. So a mistake in a part that is
// skipped may go unnoticed. Keeps its memory from text to text. One thread.
class JsonBody {
 public:
  JsonBody();
  ~JsonBody();

  // Both functions charge their work to the budget.
  void open(std::string_view text, config::rule::WorkBudget& budget);
  // NULL if the text is no JSON or has nothing there; of two members with one name, the first.
  // The field, and text in the result, live until the next open().
  config::rule::Value find(const config::rule::Field& field, config::rule::WorkBudget& budget);

 private:
  class Reader;
  std::unique_ptr<Reader> reader_;
};

}  // namespace leveret::exchange
