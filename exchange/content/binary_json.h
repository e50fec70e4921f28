#pragma once

#include <string>
#include <string_view>

#include "config/rule/work_budget.h"
#include "exchange/content/body_format.h"

namespace leveret::exchange {

// Replaces *out with the JSON text of a MessagePack or CBOR document, so that rules need only one
// reader. Returns false if the document is malformed or too deep, or if the budget is exceeded.
//
// A number as a key becomes its digits. CBOR's tags are skipped, and MessagePack's timestamps
// become seconds. A value that JSON lacks, such as NaN or bytes that are not UTF-8, becomes {}.
// Rules see that it exists, and cannot compare it.
bool binary_to_json(BodyFormat::Syntax syntax, std::string_view data,
                    config::rule::WorkBudget& budget, std::string* out);

}  // namespace leveret::exchange
