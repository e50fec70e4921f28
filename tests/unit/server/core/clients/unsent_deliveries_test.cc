#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "server/core/clients/socket/client_output.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/loop/system_clock.h"
#include "tests/unit/server/core/clients/fake_transport.h"

namespace leveret::server::unsent_deliveries_test {
namespace {

using Delivered = std::tuple<std::uint32_t, std::uint64_t, std::string>;  // queue, seq and body

std::size_t below(std::size_t end) {
  return *rc::gen::resize(100, rc::gen::inRange<std::size_t>(0, end));
}

queue::MessageRef message_of(std::string_view body) {
  return queue::Message::create({"", "", std::string_view("\0\0", 2)}, body);
}

queue::MessageRef read_line(std::string_view* bytes) {
  const std::string_view line = bytes->substr(0, bytes->find('\n') + 1);
  bytes->remove_prefix(line.size());
  return message_of(line);
}

RC_GTEST_PROP(UnsentDeliveries, AreExactlyThoseWhoseLastByteIsNotSent, ()) {
  const SystemClock clock;
  const Loops loops(1, clock);
  const std::vector<QueueId> queues{{.index = 0}, {.index = 1}};
  std::vector<std::uint64_t> last_seqs(queues.size());
  ClientOutput output(1000);
  FakeTransport transport;
  std::vector<std::pair<std::size_t, Delivered>> ends;
  std::size_t written = 0;
  for (std::size_t steps = below(60); steps > 0; --steps) {
    const std::size_t action = below(10);
    if (action < 2) {
      transport.takes = below(60);
      written += output.write(transport).bytes;
      continue;
    }
    const std::size_t size_before = output.size();
    const std::string line = std::to_string(steps) + std::string(below(9), 'x') + "\n";
    const queue::MessageRef message = message_of(line);
    action == 2 ? output.queue().borrow(message, message->body()) : output.buffer().append(line);
    if (action == 3) continue;
    const QueueId& queue = queues[below(5) / 4];
    // Another consumer may get the messages in between.
    const MessageSeq seq(last_seqs[queue.index] += 1 + below(5) / 4);
    if (action < 5) {
      output.unsent().add({queue, {seq, message}});
    } else {
      output.unsent().add_relayed(size_before, queue, seq, loops.at(0));
    }
    ends.emplace_back(written + output.size(), Delivered{queue.index, seq.value, line});
  }
  const std::size_t sent_ahead = below(output.size() + 1);
  std::vector<Delivered> expected;
  for (const auto& [end, delivered] : ends) {
    if (end > written + sent_ahead) expected.push_back(delivered);
  }
  std::vector<Delivered> found;
  for (const AutoAcked& it : output.unsent().take(sent_ahead, read_line).deliveries)
    found.emplace_back(it.queue.index, it.entry.seq.value, it.entry.message->body());
  std::ranges::sort(expected);
  std::ranges::sort(found);
  RC_ASSERT(found == expected);
  RC_ASSERT(output.unsent().empty());
}

}  // namespace
}  // namespace leveret::server::unsent_deliveries_test
