#include "server/frontends/amqp10/management_request.h"

#include <algorithm>
#include <initializer_list>
#include <string_view>
#include <utility>
#include <variant>

#include "protocol/amqp10/field_values.h"
#include "protocol/base/base64.h"
#include "protocol/base/crypto.h"
#include "protocol/base/url.h"
#include "protocol/limits.h"
#include "protocol/utf8.h"
#include "server/frontends/amqp10/errors.h"

namespace leveret::server::amqp10 {
namespace {

// A key of a request's body, and where its value belongs.
struct RequestProperty {
  std::string_view key;
  std::variant<bool*, std::string*> target;
};

bool read_request_property(const wire::Value& value, bool* out) {
  *out = value.boolean().value_or(*out);
  return value.boolean() || value.is_null();
}

bool read_request_property(const wire::Value& value, std::string* out) {
  if (value.text()) *out = *value.text();
  return value.text() || value.is_null();
}

std::string describe_request_entry(const wire::Entry& entry) {
  return "'" + std::string(entry.key.text().value_or("?")) + "' of type " +
         std::string(wire::name_of(entry.value.type()));
}

BadRequest read_request_arguments(const wire::Value& map, std::string* out) {
  if (!map.is_null() && map.type() != wire::Type::kMap) return "'arguments' must be a map";
  protocol::FieldTableBuilder table;
  for (const wire::Entry& entry : map.entries()) {
    const auto key = entry.key.text();
    if (!key || !wire::add_field(table, *key, entry.value))
      return "unsupported argument " + describe_request_entry(entry);
  }
  *out = table.take();
  return std::nullopt;
}

// A null leaves the default in place.
BadRequest read_request_body(const wire::Value& body, const std::string& noun,
                             std::initializer_list<RequestProperty> properties,
                             std::string* arguments) {
  if (!body.is_null() && body.type() != wire::Type::kMap) return "the body must be a map";
  for (const wire::Entry& entry : body.entries()) {
    const std::string_view key = entry.key.text().value_or("");
    if (key == "arguments") continue;
    const auto* property = std::ranges::find(properties, key, &RequestProperty::key);
    const auto read = [&](auto* target) { return read_request_property(entry.value, target); };
    if (property == properties.end() || !std::visit(read, property->target))
      return "bad " + noun + " " + describe_request_entry(entry);
  }
  return read_request_arguments(body.get("arguments"), arguments);
}

BadRequest read_binding_body(const wire::Value& body, exchange::Binding* out) {
  out->to_exchange = !body.get("destination_exchange").is_null();
  const bool to_queue = !body.get("destination_queue").is_null();
  if (body.get("source").is_null() || to_queue == out->to_exchange)
    return "a binding needs 'source', and either 'destination_queue' or 'destination_exchange'";
  return read_request_body(body, "binding field",
                           {{"source", &out->source},
                            {"destination_queue", &out->destination},
                            {"destination_exchange", &out->destination},
                            {"binding_key", &out->routing_key}},
                           &out->arguments);
}

bool read_binding_parameters(const Query& parameters, exchange::Binding* out) {
  out->to_exchange = parameters.contains("dste");
  out->source = value_or(parameters, "src");
  out->destination = value_or(parameters, out->to_exchange ? "dste" : "dstq");
  out->routing_key = value_or(parameters, "key");
  return parameters.contains("src") && parameters.contains("key") &&
         parameters.contains("dstq") != out->to_exchange;
}

// Cuts off the text before the separator, and the separator. Without one, it takes everything.
std::string_view cut_path_part(std::string_view* rest, char separator) {
  const std::string_view part = rest->substr(0, rest->find(separator));
  rest->remove_prefix(std::min(rest->size(), part.size() + 1));
  return part;
}

// "src=X;dstq=Q;key=K;args=". Unlike in a query, a plus sign stands for itself.
bool read_binding_segment(std::string_view segment, ManagementRequest* out) {
  constexpr std::size_t kParameters = 4;
  Query parameters;
  while (parameters.size() < kParameters) {
    const std::string_view key = cut_path_part(&segment, '=');
    auto value = percent_decode(cut_path_part(&segment, ';'));
    if (!value) return false;
    parameters.emplace(key, std::move(*value));
  }
  out->digest = value_or(parameters, "args");
  return segment.empty() && parameters.contains("args") &&
         read_binding_parameters(parameters, &out->binding);
}

// Sets *segment to the variable part of the path, which is still percent-encoded.
std::optional<ManagementRequest::Operation> find_management_operation(std::string_view method,
                                                                      std::string_view path,
                                                                      std::string_view* segment) {
  using enum ManagementRequest::Operation;
  struct Route {
    ManagementRequest::Operation operation;
    std::string_view method;
    std::string_view prefix;
    std::string_view suffix = {};
  };
  static constexpr Route kRoutes[] = {
      {kGetQueue, "GET", "/queues/"},           {kDeclareQueue, "PUT", "/queues/"},
      {kDeleteQueue, "DELETE", "/queues/"},     {kPurgeQueue, "DELETE", "/queues/", "/messages"},
      {kDeclareExchange, "PUT", "/exchanges/"}, {kDeleteExchange, "DELETE", "/exchanges/"},
      {kFindBindings, "GET", "/bindings?"},     {kUnbind, "DELETE", "/bindings/"},
  };
  if (method == "POST" && path == "/bindings") return kBind;
  if (method == "PUT" && path == "/auth/tokens") return kRenewToken;
  for (const Route& route : kRoutes) {
    if (method != route.method || !path.starts_with(route.prefix)) continue;
    const std::string_view rest = path.substr(route.prefix.size());
    // Other requests match only without a query. Ignoring "?if-empty=true" would lose messages.
    *segment = route.operation == kFindBindings ? rest : rest.substr(0, rest.find_first_of("/?"));
    if (rest.substr(segment->size()) == route.suffix) return route.operation;
  }
  return std::nullopt;
}

BadRequest read_named_operands(std::string_view segment, const wire::Value& body,
                               ManagementRequest* out) {
  auto name = percent_decode(segment);
  if (!name) return "bad percent-encoding in '" + std::string(segment) + "'";
  out->name = std::move(*name);
  if (out->operation == ManagementRequest::Operation::kDeclareQueue) {
    if (out->name.empty()) return "declare queue with empty name not allowed";
    return read_request_body(body, "queue property",
                             {{"durable", &out->durable},
                              {"exclusive", &out->exclusive},
                              {"auto_delete", &out->auto_delete}},
                             &out->arguments);
  }
  if (out->operation == ManagementRequest::Operation::kDeclareExchange) {
    return read_request_body(body, "exchange property",
                             {{"type", &out->exchange_type},
                              {"durable", &out->durable},
                              {"auto_delete", &out->auto_delete},
                              {"internal", &out->internal}},
                             &out->arguments);
  }
  if (!body.entries().empty()) return "this request takes no properties";
  return std::nullopt;
}

BadRequest read_request_operands(std::string_view segment, const wire::Value& body,
                                 ManagementRequest* out) {
  using enum ManagementRequest::Operation;
  switch (out->operation) {
    case kBind:
      return read_binding_body(body, &out->binding);
    case kFindBindings:
      if (read_binding_parameters(parse_query(segment).value_or(Query()), &out->binding))
        return std::nullopt;
      return "the query needs 'src', 'key', and either 'dste' or 'dstq'";
    case kUnbind:
      if (read_binding_segment(segment, out)) return std::nullopt;
      return "bad binding path segment '" + std::string(segment) + "'";
    case kRenewToken:
      if (!body.binary() && !body.string()) return "the body must be the token, as a binary";
      out->token = body.payload();
      return std::nullopt;
    default:
      return read_named_operands(segment, body, out);
  }
}

BadRequest check_request_names(const ManagementRequest& request) {
  const exchange::Binding& binding = request.binding;
  for (const std::string* name :
       {&request.name, &binding.source, &binding.destination, &binding.routing_key}) {
    if (name->size() > protocol::kShortStringMax || !protocol::valid_utf8(*name))
      return "a name or binding key must be UTF-8 of at most 255 bytes";
    if (name != &binding.routing_key && name->find_first_of("\r\n") != std::string::npos)
      return "Bad name '" + *name + "': line feed and carriage return characters not allowed";
  }
  return std::nullopt;
}

}  // namespace

BadRequest read_management_request(const wire::Sections& message, ManagementRequest* out) {
  if (message.properties.reply_to.text().value_or("$me") != "$me") return "reply-to must be '$me'";
  const std::string_view method = message.properties.subject.text().value_or("");
  const std::string_view path = message.properties.to.text().value_or("");
  std::string_view segment;
  const auto operation = find_management_operation(method, path, &segment);
  if (!operation)
    return "unsupported request '" + std::string(method) + " " + std::string(path) + "'";
  out->operation = *operation;
  if (auto problem = read_request_operands(segment, message.body_value(), out)) return problem;
  return check_request_names(*out);
}

std::string arguments_digest(const exchange::Binding& binding) {
  constexpr std::size_t kDigestBytes = 15;
  if (binding.arguments.empty()) return {};
  return encode_base64url(sha256(binding.arguments).substr(0, kDigestBytes));
}

std::string binding_location(const exchange::Binding& binding) {
  return "/bindings/src=" + percent_encode(binding.source) +
         (binding.to_exchange ? ";dste=" : ";dstq=") + percent_encode(binding.destination) +
         ";key=" + percent_encode(binding.routing_key) + ";args=" + arguments_digest(binding);
}

}  // namespace leveret::server::amqp10
