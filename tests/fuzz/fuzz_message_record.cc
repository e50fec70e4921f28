#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "queue/store/records/message_record.h"
#include "queue/store/records/record_batch.h"

namespace fuzz_message_record {

// Any payload of a message's record, and any image: none, or a message whose parts lie within it.

namespace {

using namespace leveret::queue;
using namespace leveret::queue::store;

void touch(const Message& message) {
  const std::string_view image(message.before_body().data(), message.image_size());
  for (std::string_view part :
       {message.exchange(), message.routing_key(), message.properties(), message.body()}) {
    if (part.empty()) continue;
    if (part.data() < image.data() || part.data() + part.size() > image.data() + image.size()) {
      std::abort();
    }
    // For the address sanitizer.
    std::string copy(part);
    if (copy.size() != part.size()) std::abort();
  }
}

}  // namespace

extern "C" int leveret_fuzz_message_record(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (const MessageRef message = Message::restore(input, true, 0, -1)) touch(*message);
  std::vector<SettleRun> runs;
  parse_settles(input, &runs);
  DeliveryMark mark;
  parse_mark(input, &mark);
  parse_clock(input);
  static const MessageRef lender = Message::create({"", "", {"\0\0", 2}}, "x");
  if (const MessageRef around = Message::restore_around(*lender, input, true, 0, -1)) {
    if (!Message::restore(around->image(), true, 0, -1)) std::abort();
  }
  MessageRecord record;
  if (!parse_message_record(input, &record)) return 0;
  const MessageRef message = restore_message(record);
  if (message == nullptr) return 0;
  touch(*message);
  std::string payload;
  append_message_record_start(record.info, *message, record.targets, record.settles, &payload);
  payload.append(message->image());
  MessageRecord again;
  if (!parse_message_record(payload, &again)) std::abort();
  if (again.image != record.image || again.targets.size() != record.targets.size()) std::abort();
  return 0;
}

}  // namespace fuzz_message_record
