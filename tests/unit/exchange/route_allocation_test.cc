#include <cstdint>
#include <cstdlib>
#include <gtest/gtest.h>
#include <new>
#include <string>
#include <utility>
#include <vector>

#include "exchange/route_builder.h"
#include "exchange/router.h"
#include "protocol/properties.h"
#include "router_rig.h"

namespace {
thread_local std::uint64_t allocations = 0;
}  // namespace

// Not inlined: GCC would see free() on what new returned, and warn.
[[gnu::noinline]] void* operator new(std::size_t size) {
  ++allocations;
  if (void* memory = std::malloc(size == 0 ? 1 : size)) return memory;
  throw std::bad_alloc();
}
[[gnu::noinline]] void* operator new(std::size_t size, const std::nothrow_t&) noexcept {
  ++allocations;
  return std::malloc(size == 0 ? 1 : size);
}
[[gnu::noinline]] void operator delete(void* memory) noexcept {
  std::free(memory);
}
[[gnu::noinline]] void operator delete(void* memory, std::size_t) noexcept {
  std::free(memory);
}

namespace leveret::exchange::route_allocation_test {
namespace {

TEST(RouteAllocation, AWarmRouterAllocatesNothing) {
  RouteBuilder builder;
  builder.put_exchange({.name = "d", .type = ExchangeType::kDirect});
  builder.put_exchange({.name = "f", .type = ExchangeType::kFanout});
  builder.put_exchange({.name = "t", .type = ExchangeType::kTopic});
  builder.put_exchange({.name = "h", .type = ExchangeType::kHeaders});
  builder.put_exchange({.name = "r", .type = ExchangeType::kRandom});
  builder.put_exchange({.name = "m", .type = ExchangeType::kModulusHash});
  builder.put_exchange({.name = "c", .type = ExchangeType::kConsistentHash});
  for (const auto& [argument, value] :
       {std::pair{"hash-header", "b"}, std::pair{"hash-property", "message_id"}}) {
    builder.put_exchange(
        {.name = argument,
         .type = ExchangeType::kConsistentHash,
         .arguments = protocol::FieldTableBuilder().string(argument, value).take()});
  }
  const std::string headers = protocol::FieldTableBuilder()
                                  .int32("a", 1)
                                  .string("b", "two")
                                  .real("c", 0.5)
                                  .string("b", "again")
                                  .take();
  for (std::uint32_t i = 0; i < 500; ++i) {
    const std::string name = "q" + std::to_string(i);
    builder.put_queue(name, {i, 1, 0});
    builder.bind({.source = "d", .destination = name, .routing_key = "a.b.c"});
    builder.bind({.source = "f", .destination = name});
    builder.bind({.source = "t", .destination = name, .routing_key = "#.b.*." + name});
    builder.bind({.source = "t", .destination = name, .routing_key = "a.#.c"});
    builder.bind({.source = "h", .destination = name, .arguments = headers});
    for (const char* source : {"r", "m", "c", "hash-header", "hash-property"}) {
      builder.bind({.source = source, .destination = name, .routing_key = "2"});
    }
  }
  builder.bind({.source = "f", .destination = "t", .to_exchange = true});
  builder.bind({.source = "t", .destination = "h", .to_exchange = true, .routing_key = "#"});
  const RouteSnapshotRef snapshot = builder.snapshot();
  Router router;
  std::vector<QueueId> queues;
  const std::string_view extra[] = {"a.b.x.q7", "q9"};
  protocol::BasicProperties with_id;
  with_id.message_id = "m-1";
  const std::string properties = protocol::encode_properties(with_id);
  const auto route_everywhere = [&] {
    for (const char* exchange : {"r", "m", "c", "hash-header", "hash-property"}) {
      router.route(*snapshot,
                   {.exchange = exchange,
                    .routing_key = "a.b.c",
                    .headers = protocol::FieldTable(headers),
                    .properties = properties},
                   &queues);
      EXPECT_EQ(queues.size(), 1u);
    }
    for (const char* exchange : {"", "d", "f", "t", "h"}) {
      router.route(*snapshot,
                   {.exchange = exchange,
                    .routing_key = "a.b.c",
                    .extra_keys = extra,
                    .headers = protocol::FieldTable(headers)},
                   &queues);
      EXPECT_EQ(queues.size(), *exchange == '\0' ? 1u : 500u);
    }
  };
  route_everywhere();
  const std::uint64_t before = allocations;
  route_everywhere();
  EXPECT_EQ(allocations, before);
}

TEST(RouteAllocation, RulesAllocateNothingOnceWarm) {
  RouterRig rig;
  rig.spec.counters = std::make_shared<RouterCounters>();
  rig.routes.put_exchange(rig.spec);
  rig.routes.bind(
      RouterRig::binding(0, "body.items[0].name LIKE 'a long%name _f a thing' AND size * 2 > 9"));
  rig.routes.bind(
      RouterRig::binding(1, "body > '{' AND properties.type IS NULL AND body.n IN (1, 2)"));
  rig.routes.bind(RouterRig::binding(2, "UPPER(body.items[*].name) LIKE 'A LONG%'"));
  const RouteSnapshotRef snapshot = rig.routes.snapshot();
  const RouteRequest request{.exchange = "r",
                             .body = R"({"items": [{"name": "a long\tname of a thing"}], "n": 2})"};
  std::vector<QueueId> queues;
  rig.router.route(*snapshot, request, &queues);
  const std::uint64_t before = allocations;
  rig.router.route(*snapshot, request, &queues);
  EXPECT_EQ(allocations, before);
  EXPECT_EQ(queues.size(), 3u);
}

}  // namespace
}  // namespace leveret::exchange::route_allocation_test
