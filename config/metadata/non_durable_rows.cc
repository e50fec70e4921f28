#include "config/metadata/non_durable_rows.h"

#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "protocol/base/base64.h"
#include "protocol/base/crypto.h"
#include "protocol/field_table.h"

namespace leveret::config {
namespace {

// The component of the parameter is this prefix and the name of the row's own table.
constexpr std::string_view kNonDurablePrefix = "non-durable ";

std::string non_durable_component(Kind kind) {
  return std::string(kNonDurablePrefix) + table_of(kind).name;
}

// A field table with one entry for each column. The name of an entry is its type.
std::string pack_columns(const Row& row) {
  protocol::FieldTableBuilder out;
  for (const Value& column : row) {
    if (const auto* integer = std::get_if<std::int64_t>(&column)) {
      out.int64("i", *integer);
    } else if (const auto* text = std::get_if<std::string>(&column)) {
      out.string("t", *text);
    } else {
      out.string("b", std::get<Blob>(column).bytes);
    }
  }
  return out.take();
}

Row unpack_columns(std::string_view packed) {
  Row row;
  for (const auto& [type, value] : protocol::FieldTable(packed)) {
    if (type == "i") row.emplace_back(value.integer().value_or(0));
    if (type == "t") row.emplace_back(std::string(value.payload));
    if (type == "b") row.emplace_back(Blob{std::string(value.payload)});
  }
  return row;
}

void decode_non_durable(const ParameterDefinition& parameter, NonDurableRows* all) {
  const std::string own_table = parameter.component.substr(kNonDurablePrefix.size());
  const RowSource source = [&](const std::string& table, const RowVisitor& visit) {
    if (table == own_table) visit(unpack_columns(parameter.value), 0);
  };
  if (own_table == table_of(Kind::kBinding).name)
    return decode_bindings(source,
                           [all](const auto& binding) { all->bindings.push_back(binding); });
  const bool was_used = protocol::FieldTable(parameter.value).find("used").has_value();
  std::vector<std::string> problems;
  StoredDefinitions decoded = decode(source, &problems);
  for (Stored<ExchangeDefinition>& exchange : decoded.exchanges) {
    exchange.definition.durable = false;
    all->exchanges.push_back({std::move(exchange), was_used});
  }
  for (StoredQueue& queue : decoded.queues) {
    queue.definition.durable = false;
    all->queues.push_back({std::move(queue), was_used});
  }
}

}  // namespace

Change as_non_durable(const Change& put, bool was_used) {
  ParameterDefinition parameter;
  parameter.vhost = std::get<std::string>(put.row.at(0));
  parameter.component = non_durable_component(put.kind);
  parameter.name = std::get<std::string>(put.row.at(1));
  // The key of a binding includes its arguments, which may be long and are not text.
  if (put.kind == Kind::kBinding) {
    const Row key = key_of(table_of(put.kind).name, put.row);
    parameter.name += " " + encode_base64url(sha256(pack_columns(key)));
  }
  parameter.value = pack_columns(put.row);
  if (was_used) parameter.value += protocol::FieldTableBuilder().boolean("used", true).take();
  // Parameters of clients would be listed and exported.
  return put_parameter(parameter, Origin::kConfiguration);
}

NonDurableRows take_non_durable_rows(StoredDefinitions* stored) {
  NonDurableRows all;
  std::erase_if(stored->parameters, [&all](const Stored<ParameterDefinition>& row) {
    const bool is_wrapped = row.origin == Origin::kConfiguration &&
                            row.definition.component.starts_with(kNonDurablePrefix);
    if (is_wrapped) decode_non_durable(row.definition, &all);
    return is_wrapped;
  });
  return all;
}

std::int64_t store_id_in(const Change& put) {
  if (put.kind == Kind::kQueue) return store_id_of(put.row);
  if (put.kind != Kind::kParameter || put.row.at(1) != Value(non_durable_component(Kind::kQueue)))
    return 0;
  return store_id_of(unpack_columns(std::get<Blob>(put.row.at(3)).bytes));
}

}  // namespace leveret::config
