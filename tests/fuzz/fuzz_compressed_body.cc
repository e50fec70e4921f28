// Any bytes as a compressed body. The result must not depend on earlier bodies, and the size limit
// must be exact.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "exchange/content/compressed_body.h"
#include "protocol/base/assert.h"

namespace fuzz_compressed_body {

using namespace leveret;

extern "C" int leveret_fuzz_compressed_body(const std::uint8_t* data, std::size_t size) {
  using Result = exchange::CompressedBody::Result;
  constexpr std::size_t kBytesMax = 100'000;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  static exchange::CompressedBody used;
  exchange::CompressedBody fresh;
  // Without a limit on the work, an endless loop shows as a timeout.
  config::rule::WorkBudget budget(UINT64_MAX);
  const Result result = fresh.decompress(input, kBytesMax, budget);
  LEVERET_ASSERT(used.decompress(input, kBytesMax, budget) == result);
  if (result != Result::kComplete) return 0;
  const std::string_view text = fresh.text();
  LEVERET_ASSERT(text == used.text() && text.size() <= kBytesMax);
  LEVERET_ASSERT(used.decompress(input, text.size(), budget) == Result::kComplete);
  LEVERET_ASSERT(text.empty() ||
                 used.decompress(input, text.size() - 1, budget) == Result::kTooLarge);
  return 0;
}

}  // namespace fuzz_compressed_body
