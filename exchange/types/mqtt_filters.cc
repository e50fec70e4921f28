#include "exchange/types/mqtt_filters.h"

#include <algorithm>
#include <string>

#include "exchange/binding_index.h"
#include "exchange/route_tables.h"
#include "exchange/types/mqtt_binding.h"
#include "protocol/field_table.h"
#include "protocol/mqtt/topics.h"

namespace leveret::exchange {
namespace {

// The first character of a filter or shape in the maps says what it is compared with.
constexpr char kWithDottedKey = '.';
constexpr char kWithSlashedKey = '/';
constexpr char kWithTopic = 't';
constexpr char kWithKeyUnlessTopic = 'k';

char separator_for(char comparison) {
  return comparison == kWithSlashedKey || comparison == kWithTopic ? '/' : '.';
}

// Keeps the wildcards and the separators before them: "a/+/b/+/c" has the shape "/+//+".
std::string shape_of_filter(std::string_view filter, char separator) {
  std::string shape(filter.substr(0, filter.find_last_of("+#") + 1));
  std::erase_if(shape, [separator](char c) { return c != separator && c != '+' && c != '#'; });
  return shape;
}

// Appends the only filter of this shape that matches the topic. False: there is none.
bool append_filter_of_shape(std::string_view shape, std::string_view topic, char separator,
                            std::string* filter) {
  for (; !shape.empty(); shape.remove_prefix(1)) {
    if (shape.front() == '#') {
      filter->push_back('#');
      return true;
    }
    const std::size_t level_size = std::min(topic.find(separator), topic.size());
    if (shape.front() == '+') {
      topic.remove_prefix(level_size);
    } else {
      // "a/#" also matches "a".
      if (level_size == topic.size() && shape.substr(1) != "#") return false;
      filter->append(topic.substr(0, level_size));
      topic.remove_prefix(std::min(level_size + 1, topic.size()));
    }
    filter->push_back(shape.front());
  }
  filter->append(topic);
  return true;
}

}  // namespace

void MqttFilters::count_binding(const BindingRecord& binding, int change, RouteTables* tables) {
  const SharedString& source = binding.source->name;
  const std::string_view destination = binding.destination->name.view();
  const std::string_view key = binding.routing_key.view();
  const MqttBinding subscription = MqttBinding::read(destination, key, binding.arguments.view());
  if (subscription.has_literal_dot()) tables->mqtt_dotted_filters += change;
  if (!destination.starts_with(kMqttSessionPrefix)) return;
  const auto options =
      protocol::FieldTable(binding.arguments.view()).get(kMqttOptionsArgument).table();
  Subscribers added{.all = change};
  if (!options || options->get("qos").integer() != 0) added.acknowledging = change;
  if (!options || options->get("no-local").boolean() != true)
    added.acknowledging_own = added.acknowledging;

  const bool is_member = source.view().starts_with(kMqttGroupPrefix);
  const SharedString& queue = is_member ? source : binding.destination->name;
  MqttFilters& filters = *tables->mqtt_filters.insert(queue.view(), [&] { return queue; }).value;
  filters.revision_ = ++tables->mqtt_revision;
  if (options && !is_member && change > 0) filters.exchange_ = source;

  if (is_member) {
    // Every message of a shared subscription may go to each of its members.
    filters.count(kWithDottedKey, "#", added);
  } else if (tables->find_exchange(source.view())->info.type == ExchangeType::kMqttTopic) {
    filters.count(kWithSlashedKey, key, added);
  } else {
    std::string levels(key);
    std::ranges::replace(levels, '*', '+');
    // A star in an MQTT filter is no wildcard.
    if (subscription.filter.find('*') != std::string::npos) {
      std::transform(subscription.filter.rbegin(), subscription.filter.rend(), levels.rbegin(),
                     levels.rbegin(), [](char given, char c) { return given == '*' ? given : c; });
    }
    filters.count(subscription.is_exact ? kWithKeyUnlessTopic : kWithDottedKey, levels, added);
    if (!subscription.filter.empty()) filters.count(kWithTopic, subscription.filter, added);
  }
  if (filters.filters_.empty()) tables->mqtt_filters.erase(queue.view());
}

void MqttFilters::count(char comparison, std::string_view filter, const Subscribers& change) {
  const auto count_in = [&](StringMap<Subscribers>& map, std::string_view text) {
    const std::string name = std::string(1, comparison).append(text);
    Subscribers& sum = *map.insert(name, [&name] { return SharedString(name); }).value;
    sum.all += change.all;
    sum.acknowledging += change.acknowledging;
    sum.acknowledging_own += change.acknowledging_own;
    if (sum.all == 0) map.erase(name);
  };
  count_in(filters_, filter);
  const std::string shape = shape_of_filter(filter, separator_for(comparison));
  if (!shape.empty()) count_in(shapes_, shape);
}

MqttFilters::Match MqttFilters::match(const Subject& subject, std::uint64_t* work) const {
  constexpr std::uint64_t kShapeWork = 32;
  const char skipped = subject.topic.empty() ? kWithTopic : kWithKeyUnlessTopic;
  Match best = Match::kNone;
  std::string name;
  const auto look_up = [&](char comparison, std::string_view shape) {
    if (comparison == skipped) return;
    const std::string_view text = comparison == kWithTopic ? subject.topic : subject.key;
    *work += kShapeWork + text.size();
    if (!exchange().empty() && protocol::mqtt::hides_topic(shape, text)) return;
    name.assign(1, comparison);
    if (!append_filter_of_shape(shape, text, separator_for(comparison), &name)) return;
    const Subscribers* found = filters_.find(name);
    if (found == nullptr) return;
    const int acknowledging = subject.is_own ? found->acknowledging_own : found->acknowledging;
    best = std::max(best, acknowledging > 0 ? Match::kAcknowledged : Match::kQos0);
  };
  for (const char comparison : {kWithDottedKey, kWithSlashedKey, kWithTopic, kWithKeyUnlessTopic})
    look_up(comparison, "");
  shapes_.for_each([&](const SharedString& shape, const Subscribers&) {
    look_up(shape.view().front(), shape.view().substr(1));
  });
  return best;
}

}  // namespace leveret::exchange
