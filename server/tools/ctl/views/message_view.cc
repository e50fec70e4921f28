#include <cstdint>
#include <ctime>

#include "protocol/base/words.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/table.h"
#include "server/tools/ctl/views/views.h"

namespace leveret::ctl {
namespace {

std::string field_line(std::size_t indent, std::string_view name, std::string_view value) {
  return fmt::format("{:{}}{}:{}{}\n", "", indent, printable(name), value.empty() ? "" : " ",
                     printable(value));
}

// Tables, and arrays of tables such as x-death, get one line for each entry.
std::string nested_lines(std::size_t indent, std::string_view name,
                         const protocol::FieldValue& value) {
  std::string lines;
  for (const auto& entry : value.entries())
    lines += nested_lines(indent + 2, entry.name, entry.value);
  std::size_t index = 0;
  bool has_table = false;
  const protocol::FieldArray items = value.items();
  for (const protocol::FieldValue& item : items) {
    has_table |= item.table().has_value();
    lines += nested_lines(indent + 2, fmt::format("[{}]", index++), item);
  }
  if (lines.empty() || (value.array() && !has_table))
    return field_line(indent, name, plain_text(value));
  return field_line(indent, name, "") + lines;
}

std::string property_lines(std::string_view name, const protocol::FieldValue& value) {
  const std::int64_t number = value.integer().value_or(0);
  if (name == "delivery_mode" && (number == 1 || number == 2))
    return field_line(2, name, number == 2 ? "2 (persistent)" : "1 (transient)");
  // A larger timestamp is not in seconds, so its date would mislead.
  if (name == "timestamp" && number > 0 && number <= UINT32_MAX) {
    const std::time_t seconds = number;
    std::tm time{};
    char date[32] = "";
    std::strftime(date, sizeof date, "%F %T UTC", ::gmtime_r(&seconds, &time));
    return field_line(2, name, fmt::format("{} ({})", number, date));
  }
  return nested_lines(2, name, value);
}

// Every line of the body is indented, so that a body cannot pass for the start of a message.
std::string body_lines(const JsonFields& message) {
  const bool is_binary =
      !message.has("payload_text") && message.text_or("payload_encoding") == "base64";
  std::string text = field_line(
      2, "body",
      count_of(message.integer("payload_bytes"), "byte") + (is_binary ? ", base64" : ""));
  const std::string body =
      printable_lines(message.text_or("payload_text", message.text_or("payload")));
  for (std::string_view rest = body; !rest.empty();) {
    const auto [line, following] = split_at(rest, '\n');
    text += fmt::format("    {}\n", line);
    rest = following;
  }
  return text;
}

}  // namespace

std::string describe_message(const JsonFields& message) {
  std::string text = fmt::format("Message {}{}\n", cell_text(message, "id"),
                                 message.flag("redelivered") ? " (redelivered)" : "");
  const std::string exchange = message.text_or("exchange");
  text += field_line(2, "exchange", exchange.empty() ? "(default)" : exchange);
  text += field_line(2, "routing_key", message.text_or("routing_key"));
  const JsonFields properties = message.object("properties");
  for (const auto& [name, value] : properties.all()) text += property_lines(name, value);
  const JsonFields of_amqp10 = message.object("amqp10_properties");
  for (const auto& [name, value] : of_amqp10.all()) text += nested_lines(2, name, value);
  return text + body_lines(message);
}

}  // namespace leveret::ctl
