#include <benchmark/benchmark.h>
#include <string>
#include <vector>

#include "config/rule/parser.h"
#include "exchange/content/message_fields.h"
#include "exchange/route_builder.h"
#include "exchange/router.h"

// What a route through an x-router costs, with 10 and 100,000 rules of which five match.
namespace leveret::exchange {
namespace {

using protocol::FieldTableBuilder;

constexpr int kMatches = 5;
constexpr int kMessages = 64;
constexpr const char* kEqual = "format = 'pdf' AND tenant = #";
constexpr const char* kRange = "format = 'pdf' AND tenant BETWEEN # AND #.5";
constexpr const char* kJson =
    "body.format = 'pdf' AND body.items[0].sku = 'A-1' AND body.tenant = #";

std::string with_number(std::string_view form, int number) {
  std::string text;
  for (const char c : form) text += c == '#' ? std::to_string(number) : std::string(1, c);
  return text;
}

// Of tenants all over the range. Bodies are 1 KiB of small members, with the tenant last.
struct Messages {
  explicit Messages(int tenants) {
    for (int i = 0; i < kMessages; ++i) {
      const int tenant = i * 7919 % tenants;
      headers.push_back(FieldTableBuilder()
                            .string("format", "pdf")
                            .int32("tenant", tenant)
                            .string("trace", "0af7651916cd43dd8448eb211c80319c")
                            .take());
      std::string& body = bodies.emplace_back(R"({"id":12345,"format":"pdf","items":[)");
      while (body.size() < 1000)
        body += R"({"sku":"A-1","name":"a thing","count":3,"price":12.5},)";
      body += with_number(R"({}],"tenant":#})", tenant);
    }
  }

  RouteRequest next() {
    at = (at + 1) % kMessages;
    return {.exchange = "x", .headers = protocol::FieldTable(headers[at]), .body = bodies[at]};
  }

  std::vector<std::string> headers;
  std::vector<std::string> bodies;
  std::size_t at = 0;
};

// `form`: null for a headers exchange with the conditions of kEqual.
void route(benchmark::State& state, const char* form) {
  const auto count = static_cast<int>(state.range(0));
  RouteBuilder builder;
  builder.put_exchange(
      {.name = "x", .type = form ? ExchangeType::kRouter : ExchangeType::kHeaders});
  for (int i = 0; i < count; ++i) {
    FieldTableBuilder arguments;
    form ? arguments.string("x-rule", with_number(form, i / kMatches))
         : arguments.string("format", "pdf").int32("tenant", i / kMatches);
    builder.put_queue(std::to_string(i), {static_cast<std::uint32_t>(i), 1, 0});
    builder.bind({.source = "x", .destination = std::to_string(i), .arguments = arguments.take()});
  }
  const RouteSnapshotRef snapshot = builder.snapshot();
  Messages messages(count / kMatches);
  Router router;
  std::vector<QueueId> queues;
  while (state.KeepRunning()) router.route(*snapshot, messages.next(), &queues);
  if (queues.size() != kMatches) state.SkipWithError("five were to match");
}

void without_index(benchmark::State& state) {
  const auto count = static_cast<int>(state.range(0));
  std::vector<config::rule::Expression> rules;
  rules.reserve(static_cast<std::size_t>(count));
  std::string error;
  for (int i = 0; i < count; ++i) {
    rules.push_back(*config::rule::parse(with_number(kEqual, i / kMatches), &error));
  }
  Messages messages(count / kMatches);
  MessageFields fields;
  while (state.KeepRunning()) {
    const RouteRequest request = messages.next();
    fields.forget();
    fields.show(request, 0);
    for (const auto& rule : rules) benchmark::DoNotOptimize(holds(rule, fields));
  }
}

// A fixed number, so that the rules are bound once.
void sizes(benchmark::internal::Benchmark* benchmark) {
  benchmark->Arg(10)->Arg(100'000)->Iterations(1'000'000);
}

BENCHMARK_CAPTURE(route, headers_exchange, nullptr)->Apply(sizes);
BENCHMARK_CAPTURE(route, equal, kEqual)->Apply(sizes);
BENCHMARK_CAPTURE(route, range, kRange)->Apply(sizes);
BENCHMARK_CAPTURE(route, json, kJson)->Apply(sizes);
BENCHMARK(without_index)->Arg(10)->Arg(100'000);

}  // namespace

}  // namespace leveret::exchange
