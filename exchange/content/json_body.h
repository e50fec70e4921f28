#pragma once

#include <cstddef>
#include <memory>
#include <string_view>
#include <vector>

#include "config/rule/evaluate.h"
#include "config/rule/work_budget.h"

namespace leveret::exchange {

// Finds values in one JSON text at a time, with simdjson's On Demand API. The text is scanned once
// for its structure, and only the requested values are decoded. A syntax error in a skipped part
// may therefore go unnoticed. Buffers are reused for the next text. The class is not thread-safe.
class JsonBody {
 public:
  JsonBody();
  ~JsonBody();

  // All functions charge their work to the budget.
  void open(std::string_view text, config::rule::WorkBudget& budget);
  // Whether the text is neither an object nor an array, or a search has met a syntax error.
  bool has_error() const;
  // Returns NULL if the text is not JSON or lacks the field. Of two members with the same name, the
  // first counts. `field` must stay valid until the next open(), and text in the result stays valid
  // that long.
  config::rule::Value find(const config::rule::Field& field, config::rule::WorkBudget& budget);
  // Appends the values of a field with [*]; see FieldSource::get_each(). A syntax error ends the
  // values with Value::of_problem(), which find() also returns for one.
  void find_each(const config::rule::Field& field, config::rule::WorkBudget& budget,
                 config::rule::ElementStorage* values);
  // See FieldSource::list_members(). Returns false after a syntax error.
  bool list_members(const config::rule::Field& field, std::size_t steps,
                    config::rule::WorkBudget& budget, config::rule::MemberVisitor& visitor);
  // Frees the buffers if a text has made them large. Only open() may follow.
  void shrink();

 private:
  class Reader;
  std::unique_ptr<Reader> reader_;
};

}  // namespace leveret::exchange
