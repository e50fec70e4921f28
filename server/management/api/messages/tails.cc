#include "server/core/control/routes/tails.h"

#include <fmt/format.h>
#include <stdexcept>

#include "config/rule/parser.h"
#include "config/rule/warnings.h"
#include "protocol/base/crypto.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/messages/messages.h"
#include "server/runtime/loop/call.h"

// Live samples of the messages of an exchange. A client polls, so a tail holds no worker, and each
// request is checked against the present permissions.

namespace leveret::server {
namespace {

Tails::Key tail_key(const Call& call, const std::string& id) {
  return {id, call.user.name, call["vhost"], call.exchange("name")};
}

// A tail shows no more than a binding could get. Empty: the user may tail the exchange.
std::string tail_refusal(Call& call) {
  const std::string name = call.exchange("name");
  // Nobody can bind to it, and it carries the messages of exclusive queues and direct replies.
  if (name.empty() && !call.has(Role::kAdministrator))
    return "Only an administrator may tail the default exchange.";
  if (call.passes(call["vhost"], [&](const AccessCheck& check) { return check.bind_from(name); }))
    return "";
  return fmt::format("User '{}' has no read permission for exchange '{}' in vhost '{}'.",
                     call.user.name, call["name"], call["vhost"]);
}

bool is_topic_exchange_of_path(const Call& call) {
  bool result = false;
  call_on(call.node.loops.at(0), [&](Loop& loop) {
    const auto view = routes_of(loop).find(call["vhost"]);
    const auto info = view ? view->routes->find_exchange(call.exchange("name")) : std::nullopt;
    result = info && has_topics(info->type);
  });
  return result;
}

Tail::Filter read_tail_filter(Call& call) {
  for (const auto& field : call.body().all()) {
    if (field.name != "rule")
      throw std::invalid_argument(fmt::format("unknown field '{}'; expected rule", field.name));
  }
  Tail::Filter filter{call.exchange("name")};
  // An event loop cannot wait for the auth service.
  const auto rights = rights_of(*call.node.users.get(), call.user, call["vhost"]);
  const bool asks_service = call.user.source == Identity::Source::kService ||
                            (may_ask(rights.get()) && rights->has_topic_permissions());
  if (!may_ask(rights.get())) filter.rights = rights;
  if (!call.body().has("rule")) return filter;
  if (asks_service && is_topic_exchange_of_path(call)) {
    throw std::invalid_argument(
        "a user of the auth service or of LDAP topic queries can tail a topic exchange only "
        "without a rule");
  }
  std::string error;
  auto rule = config::rule::parse(call.body().text("rule"), &error);
  if (!rule) throw std::invalid_argument("invalid rule: " + error);
  filter.rule = std::make_shared<const config::rule::Expression>(std::move(*rule));
  return filter;
}

HttpResponse open_tail(Call& call) {
  if (const std::string refusal = tail_refusal(call); !refusal.empty())
    throw ApiError::not_authorised(refusal);
  const Tail::Filter filter = read_tail_filter(call);
  const Tails::Key key = tail_key(call, random_text(16));
  const auto opened = await_reply<Tails::Opened>(
      call.node.loops.control(), [&](Loop& loop, const Reply<Tails::Opened>& reply) {
        loop.part<Tails>().open(key, filter, reply);
      });
  require_found(opened != Tails::Opened::kNoExchange);
  if (opened == Tails::Opened::kTooMany) {
    throw ApiError(
        429, "too_many_tails",
        fmt::format("A user can have {} open tails, and the broker {}. Stop another tail first.",
                    Tails::kTailsPerUserMax, Tails::kTailsMax));
  }
  HttpResponse response = call.object([&](JsonWriter& out) {
    out.field("id", key.id).field("warnings", config::rule::warnings(call.body().text_or("rule")));
  });
  response.status = 201;
  return response;
}

bool end_tail(const Call& call) {
  bool was_open = false;
  call_on(call.node.loops.control(),
          [&](Loop& loop) { was_open = loop.part<Tails>().close(tail_key(call, call["id"])); });
  return was_open;
}

bool may_see_sample(Call& call, const TailSample& sample) {
  call.check_time();
  const std::string name = call.exchange("name");
  return call.passes(call["vhost"], [&](const AccessCheck& check) -> ErrorResult {
    if (name.empty()) return check.read_queue(sample.routing_key);
    return sample.has_topic ? check.bind_topic(name, sample.routing_key) : std::nullopt;
  });
}

HttpResponse read_tail(Call& call) {
  if (const std::string refusal = tail_refusal(call); !refusal.empty()) {
    end_tail(call);
    throw ApiError::not_authorised(refusal);
  }
  std::optional<Tails::Batch> batch;
  call_on(call.node.loops.control(),
          [&](Loop& loop) { batch = loop.part<Tails>().read(tail_key(call, call["id"])); });
  if (!batch) {
    throw ApiError(410, "tail_ended",
                   "The tail has ended: it was not read for 10 seconds, its exchange was deleted, "
                   "or the broker has restarted.");
  }
  std::vector<TailSample>& samples = batch->samples;
  std::erase_if(samples, [&call](const TailSample& it) { return !may_see_sample(call, it); });
  const PayloadFormat format{JsonFields()};
  return call.object([&, skipped = batch->skipped](JsonWriter& out) {
    out.field("skipped", skipped).objects("messages", samples, [&](const TailSample& it) {
      out.field("time_ms", it.wall_ms).field("exchange", it.exchange);
      out.field("routing_key", it.routing_key).field("queues", it.queues);
      out.field("queue_count", it.queue_count).field("delayed", it.delayed);
      format.write(out, protocol::decode_properties(it.properties), it.body_start,
                   it.body_bytes - it.body_start.size());
    });
  });
}

HttpResponse delete_tail(Call& call) {
  require_found(end_tail(call));
  return HttpResponse(204);
}

}  // namespace

Endpoints tail_endpoints() {
  return {
      {"POST", "exchanges/:vhost/:name/tails", Role::kManagement, open_tail},
      {"GET", "exchanges/:vhost/:name/tails/:id", Role::kManagement, read_tail},
      {"DELETE", "exchanges/:vhost/:name/tails/:id", Role::kManagement, delete_tail},
  };
}

}  // namespace leveret::server
