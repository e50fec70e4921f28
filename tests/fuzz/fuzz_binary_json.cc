#include <cstdint>

#include <boost/json/parse.hpp>

#include "exchange/content/binary_json.h"
#include "protocol/base/assert.h"

namespace fuzz_binary_json {

using namespace leveret;

// Any bytes as MessagePack and as CBOR. The result must be valid JSON of a similar size.
extern "C" int leveret_fuzz_binary_json(const std::uint8_t* data, std::size_t size) {
  using enum exchange::BodyFormat::Syntax;
  for (const auto syntax : {kMessagePack, kCbor}) {
    config::rule::WorkBudget budget(UINT64_MAX);
    std::string json;
    if (!exchange::binary_to_json(syntax, {reinterpret_cast<const char*>(data), size}, budget,
                                  &json))
      continue;
    boost::json::parse_options options;
    options.max_depth = 300;
    boost::system::error_code error;
    boost::json::parse(json, error, {}, options);
    LEVERET_ASSERT(!error && json.size() <= 10 * size);
  }
  return 0;
}

}  // namespace fuzz_binary_json
