#include "exchange/types/mqtt_filters.h"

#include <algorithm>
#include <string>

#include "exchange/binding_index.h"
#include "exchange/route_tables.h"
#include "protocol/field_table.h"
#include "protocol/mqtt/topics.h"

namespace leveret::exchange {

void MqttFilters::count_binding(const BindingRecord& binding, int change, RouteTables* tables) {
  const SharedString& source = binding.source->name;
  if (!binding.destination->name.view().starts_with(kMqttSessionPrefix)) return;
  const auto options =
      protocol::FieldTable(binding.arguments.view()).get(kMqttOptionsArgument).table();
  const bool is_qos0 = options && options->get("qos").integer() == 0;

  const bool is_member = source.view().starts_with(kMqttGroupPrefix);
  const SharedString& queue = is_member ? source : binding.destination->name;
  MqttFilters& filters = *tables->mqtt_filters.insert(queue.view(), [&] { return queue; }).value;
  filters.revision_ = ++tables->mqtt_revision;
  if (options && !is_member && change > 0) filters.exchange_ = source;

  // Every message of a shared subscription may go to each of its members.
  std::string filter(is_member ? "#" : binding.routing_key.view());
  const bool is_dotted =
      tables->find_exchange(source.view())->info.type != ExchangeType::kMqttTopic;
  if (is_dotted) std::replace(filter.begin(), filter.end(), '*', '+');
  filters.count(filter, is_dotted ? '.' : '/', is_qos0, change);
  if (filters.exact_.empty() && filters.with_wildcards_.empty())
    tables->mqtt_filters.erase(queue.view());
}

void MqttFilters::count(std::string_view filter, char separator, bool is_qos0, int change) {
  auto& map = filter.find_first_of("+#") == std::string_view::npos ? exact_ : with_wildcards_;
  Subscribers& subscribers = *map.insert(filter, [filter] { return SharedString(filter); }).value;
  (is_qos0 ? subscribers.at_qos0 : subscribers.acknowledging) += change;
  if (change > 0) subscribers.separator = separator;
  if (subscribers.at_qos0 == 0 && subscribers.acknowledging == 0) map.erase(filter);
}

MqttFilters::Match MqttFilters::match(std::string_view routing_key, std::uint64_t* work) const {
  constexpr std::uint64_t kFilterWork = 16;
  const Subscribers* exact = exact_.find(routing_key);
  Match best = exact == nullptr ? Match::kNone : exact->best();
  with_wildcards_.for_each([&](const SharedString& filter, const Subscribers& subscribers) {
    *work += kFilterWork + routing_key.size();
    if (subscribers.best() > best &&
        protocol::mqtt::levels_match(filter.view(), routing_key, subscribers.separator))
      best = subscribers.best();
  });
  return best;
}

}  // namespace leveret::exchange
