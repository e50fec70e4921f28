#include "exchange/extra_keys.h"

#include "config/model/refusals.h"

namespace leveret::exchange {

std::optional<protocol::AmqpError> read_extra_keys(protocol::FieldTable headers,
                                                   std::string_view name,
                                                   std::vector<std::string>* keys) {
  const auto value = headers.find(name);
  if (!value) return std::nullopt;
  const auto array = value->array();
  if (!array) {
    return config::precondition_error("invalid message: {unacceptable_type_in_header,\"" +
                                      std::string(name) + "\"," + std::string(value->type_name()) +
                                      "}");
  }
  for (const protocol::FieldValue& key : *array) {
    if (const auto text = key.string()) keys->emplace_back(*text);
  }
  return std::nullopt;
}

bool requires_all(protocol::FieldTable headers) {
  const auto value = headers.find("x-require-all");
  return value && (value->boolean() == true || value->string() == "true" || value->integer() == 1);
}

std::string without(protocol::FieldTable table, std::string_view name) {
  return protocol::FieldTableBuilder().copy_without(table, {name}).take();
}

}  // namespace leveret::exchange
