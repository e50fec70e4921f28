#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "config/rule/work_budget.h"

namespace leveret::exchange {

// Decompresses one body at a time. It recognises gzip, zlib, zip and raw deflate by their first
// bytes, because clients disagree on what "deflate" means. The buffer is reused for the next body.
// The class is not thread-safe.
class CompressedBody {
 public:
  enum class Result : std::uint8_t {
    kComplete,
    kTooLarge,
    kInvalid,  // The data is corrupt or incomplete, or the budget is exceeded.
  };

  CompressedBody();
  ~CompressedBody();

  // Stops as soon as the output exceeds `bytes_max` or the work exceeds the budget.
  Result decompress(std::string_view data, std::uint64_t bytes_max,
                    config::rule::WorkBudget& budget);
  // Valid until the next decompress(). REQUIRES: the last result was kComplete.
  std::string_view text() const;
  // Frees the buffer if a body has made it large. Only decompress() may follow.
  void shrink();

 private:
  class Inflater;
  std::unique_ptr<Inflater> inflater_;
};

}  // namespace leveret::exchange
