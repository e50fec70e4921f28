#include <optional>
#include <string>
#include <vector>

#include "exchange/content/router_counters.h"
#include "exchange/types/deduplication_cache.h"
#include "server/management/api/definitions/policies.h"
#include "server/management/api/definitions/shapes.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/lists.h"
#include "server/management/api/name_page.h"
#include "server/management/api/node/findings.h"
#include "server/management/api/node/reload.h"
#include "server/management/api/rate_samples.h"

namespace leveret::server {
namespace {

std::vector<ListedExchange> named_exchanges(const Call& call) {
  return exchange_rows(call.node,
                       {call.part("vhost"),
                        call.part("name") ? std::optional(call.exchange("name")) : std::nullopt});
}

HttpResponse get_exchanges(Call& call) {
  const bool one = call.parts.contains("name");
  const bool with_stats = !call.asks("disable_stats");
  if (with_stats) collect_exchange_counts(call.node);
  const std::optional<NamePage> page = page_of_names(call, ObjectKind::kExchange);
  const std::vector<ListedExchange> exchanges =
      page ? exchange_rows_named(call.node, page->names) : named_exchanges(call);
  const Rates rates(call);
  Listing list(call, Listing::Pages::kOnRequest);
  for (const ListedExchange& exchange : exchanges) {
    const config::ExchangeDefinition& definition = exchange.definition;
    const auto write = [&](JsonWriter& out) {
      write_fields(out.field("vhost", definition.vhost), definition);
      out.field("user_who_performed_action", "rmq-internal")
          .field("binding_count", exchange.bindings);
      if (!exchange.policy.policies.empty())
        out.field("policy", exchange.policy.policies.front()->name);
      if (with_stats)
        rates.exchange_stats(out, call.history.of(exchange), call.history.flow_of(exchange));
      if (with_stats && exchange.flow) write_discarded(out, exchange.flow->discards.totals);
      if (const auto& router = exchange.spec.counters) {
        out.object("router", [&] {
          out.field("without_recipient", router->without_recipient.load())
              .field("bodies_too_large", router->bodies_too_large.load())
              .field("malformed", router->malformed.load());
        });
      }
      if (const auto& cache = exchange.spec.cache) {
        out.object("deduplication", [&] {
          out.field("values", cache->size())
              .field("persistence", cache->key_queue() ? "disk" : "memory");
        });
      }
      if (!one) return;
      if (call.asks("explain")) {
        call.write_rights(out, "exchange", definition.name);
        write_file_origin(out, call, &config::Definitions::exchanges, definition);
        write_holds(out, describe_holds(call.node, "exchange", definition.vhost, definition.name));
        write_exchange_findings(out, call, exchange);
      }
      out.field("incoming", kEmptyArray).field("outgoing", kEmptyArray);
      write_settings(out, exchange.policy, protocol::FieldTable(definition.arguments));
    };
    if (call.sees_objects_in(definition.vhost)) list.add(write, definition.name);
  }
  return page ? list.answer_page(page->size) : list.answer(one);
}

HttpResponse make_exchange(Call& call) {
  ExchangeDeclaration wanted;
  wanted.name = call.exchange("name");
  wanted.type = call.body().name_or("type", "direct");
  wanted.arguments = call.body().table("arguments");
  wanted.durable = call.body().flag("durable");
  wanted.auto_delete = call.body().flag("auto_delete");
  wanted.internal = call.body().flag("internal");
  const bool is_new = named_exchanges(call).empty();
  call.client().declare_exchange(wanted);
  return created_if(is_new);
}

HttpResponse drop_exchange(Call& call) {
  require_found(!named_exchanges(call).empty());
  call.client().delete_exchange(call.exchange("name"), call.strict_flag_or("if-unused", false));
  return HttpResponse();
}

}  // namespace

Endpoints exchange_endpoints() {
  return {
      {"GET", "exchanges/:vhost?/:name?", Role::kManagement, get_exchanges},
      {"PUT", "exchanges/:vhost/:name", Role::kManagement, make_exchange},
      {"DELETE", "exchanges/:vhost/:name", Role::kManagement, drop_exchange},
  };
}

}  // namespace leveret::server
