#include "exchange/route_builder.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <type_traits>
#include <utility>

#include "config/model/exchange_rules.h"
#include "config/model/router_binding.h"
#include "exchange/binding_index.h"
#include "exchange/content/binding_rules.h"
#include "exchange/content/bypassed_rules.h"
#include "exchange/content/rule_register.h"
#include "exchange/route_tables.h"
#include "exchange/types/delayed.h"
#include "protocol/base/assert.h"
#include "protocol/field_table.h"
#include "protocol/utf8.h"

namespace leveret::exchange {
namespace {

// `records` is null if their exchange or queue does not exist.
template <typename List>
std::vector<Binding> to_bindings(const List* records, BindingIndex& index, BindingCursor* cursor) {
  constexpr std::size_t kStep = 512;
  const BindingCursor from = cursor == nullptr ? nullptr : std::exchange(*cursor, nullptr);
  std::vector<Binding> bindings;
  if (records == nullptr) return bindings;
  auto at = from && from->last != nullptr ? std::next(records->iterator_to(*from->last))
                                          : records->begin();
  for (; at != records->end(); ++at) {
    if (cursor != nullptr && bindings.size() == kStep) {
      *cursor = std::make_shared<BindingPosition>(
          BindingPosition{&*std::prev(at), std::is_same_v<List, ExchangeRecord::Outgoing>});
      index.track(*cursor);
      break;
    }
    bindings.push_back(at->to_binding());
  }
  return bindings;
}

bool has_ambiguous_argument(std::string_view arguments) {
  for (const auto& [name, value] : protocol::FieldTable(arguments)) {
    const bool is_text = value.type == 'S' && protocol::valid_utf8(value.payload);
    if (!is_text && value.type != 'l' && value.type != 't') return true;
  }
  return false;
}

// A matcher has its own form of the arguments, and a topic tree has a node for each word.
std::size_t variable_bytes_of(const BindingRecord& record) {
  constexpr std::size_t kBytesPerWord = 128;
  const std::string_view key = record.routing_key.view();
  const auto words = has_topics(record.source->routes_as) ? std::ranges::count(key, '.') : 0;
  return key.size() + 3 * record.arguments.view().size() +
         kBytesPerWord * static_cast<std::size_t>(words);
}

BoundKey bound_key(const BindingRecord& record) {
  return {record.routing_key,       record.arguments, record.destination->destination,
          record.destination->name, record.ordinal,   reinterpret_cast<std::uintptr_t>(&record)};
}

}  // namespace

// The maps of records are never copied, so that they change in place; they are the persistent ones
// because those grow without the pauses of a rehash. State owns the records.
struct RouteBuilder::State {
  ~State();

  StringMap<ExchangeRecord*> exchanges;
  StringMap<QueueRecord*> queues;
  BindingIndex bindings;
  RuleRegister rules;
  BypassedRules bypassed_rules;
  std::map<std::string, std::int64_t> ignored_rules;
  std::int64_t last_ordinal = 0;
  std::size_t binding_bytes = 0;

  // As the next snapshot shows it.
  RouteTables tables;
  RouteSnapshotRef last;
  bool changed = true;

  // Slots of exchanges that are gone, and the first one never used.
  std::vector<ExchangeSlot> free_slots;
  std::uint32_t next_slot = 0;

  ExchangeRecord* find_exchange(std::string_view name) const;
  Endpoint* find_endpoint(std::string_view name, bool is_exchange) const;
  ExchangeSlot take_slot();
  // The exchange, to be changed: a copy if a snapshot shares it.
  Exchange& edit(const ExchangeRecord& record);
  BindingRecord* find_binding(const Binding& binding) const;
  void count_binding(const BindingRecord& record, int change);
  void remove_binding(BindingRecord& record);
  // Removes every binding to it and adds those bindings to *removed.
  void remove_incoming(Endpoint& endpoint, std::vector<Binding>* removed);
};

RouteBuilder::State::~State() {
  bindings.clear();
  exchanges.for_each([](const SharedString&, ExchangeRecord* record) { delete record; });
  queues.for_each([](const SharedString&, QueueRecord* record) { delete record; });
}

ExchangeRecord* RouteBuilder::State::find_exchange(std::string_view name) const {
  ExchangeRecord* const* record = exchanges.find(name);
  return record == nullptr ? nullptr : *record;
}

Endpoint* RouteBuilder::State::find_endpoint(std::string_view name, bool is_exchange) const {
  if (is_exchange) return find_exchange(name);
  QueueRecord* const* record = queues.find(name);
  return record == nullptr ? nullptr : *record;
}

ExchangeSlot RouteBuilder::State::take_slot() {
  if (free_slots.empty()) return {next_slot++};
  const ExchangeSlot slot = free_slots.back();
  free_slots.pop_back();
  return slot;
}

Exchange& RouteBuilder::State::edit(const ExchangeRecord& record) {
  changed = true;
  Ref<Exchange>& exchange = *tables.exchanges.edit(record.slot());
  if (!exchange->has_one_owner()) exchange = new Exchange(*exchange);
  return *exchange;
}

BindingRecord* RouteBuilder::State::find_binding(const Binding& binding) const {
  const ExchangeRecord* source = find_exchange(binding.source);
  const Endpoint* destination = find_endpoint(binding.destination, binding.to_exchange);
  if (source == nullptr || destination == nullptr) return nullptr;
  return bindings.find({source, destination, binding.routing_key, binding.arguments});
}

void RouteBuilder::State::count_binding(const BindingRecord& record, int change) {
  MqttFilters::count_binding(record, change, &tables);
  bypassed_rules.count(record, change);
  binding_bytes += static_cast<std::size_t>(change) * variable_bytes_of(record);
  if (record.has_extra_rule) tables.extra_rules += static_cast<std::size_t>(change);
  if (!record.ignores_rule) return;
  const auto at = ignored_rules.try_emplace(std::string(record.source->name.view())).first;
  at->second += change;
  if (at->second == 0) ignored_rules.erase(at);
}

void RouteBuilder::State::remove_binding(BindingRecord& record) {
  Exchange& exchange = edit(*record.source);
  exchange.remove_binding(bound_key(record), record.has_extra_rule);
  --(record.destination->destination.is_exchange() ? exchange.exchange_bindings
                                                   : exchange.queue_bindings);
  if (record.source->is_router) rules.remove(record);
  if (has_ambiguous_argument(record.arguments.view())) --record.source->ambiguous_bindings;
  count_binding(record, -1);
  bindings.remove(record);
}

void RouteBuilder::State::remove_incoming(Endpoint& endpoint, std::vector<Binding>* removed) {
  while (!endpoint.incoming.empty()) {
    BindingRecord& record = endpoint.incoming.front();
    removed->push_back(record.to_binding());
    remove_binding(record);
  }
}

RouteBuilder::RouteBuilder() : state_(std::make_unique<State>()) {}
RouteBuilder::~RouteBuilder() = default;

void RouteBuilder::put_exchange(const ExchangeSpec& spec) {
  if (const ExchangeRecord* record = state_->find_exchange(spec.name)) {
    const Exchange& now = **state_->tables.exchanges.find(record->slot());
    LEVERET_ASSERT(now.info.type == spec.type);
    if (!record->is_router && now.info.internal == spec.internal &&
        now.decompresses == spec.router.decompresses &&
        now.body_bytes_max == spec.router.body_bytes_max && now.delay_queue == spec.delay_queue &&
        now.expected_discards == spec.expected_discards &&
        now.alternate.view() == spec.alternate_exchange.value_or(std::string())) {
      return;
    }
    Exchange& exchange = state_->edit(*record);
    exchange.info.internal = spec.internal;
    exchange.set_alternate(spec.alternate_exchange);
    exchange.delay_queue = spec.delay_queue;
    exchange.expected_discards = spec.expected_discards;
    exchange.set_reading(spec.router);
    exchange.matcher->configure(spec);
    return;
  }
  const ExchangeSlot slot = state_->take_slot();
  auto* record = new ExchangeRecord(spec.name, slot);
  record->is_router = is_router(spec);
  record->routes_as = routing_type(spec);
  if (record->is_router) ++state_->tables.routers;
  if (routing_type(spec) == ExchangeType::kRoutingSlip) ++state_->tables.slip_exchanges;
  const auto name = [&] { return record->name; };
  *state_->tables.exchange_slots.insert(spec.name, name).value = slot;
  *state_->tables.exchanges.insert(slot, [slot] { return slot; }).value = new Exchange(spec);
  *state_->exchanges.insert(spec.name, name).value = record;
  state_->changed = true;
}

std::vector<Binding> RouteBuilder::remove_exchange(std::string_view name) {
  std::vector<Binding> removed;
  ExchangeRecord* record = state_->find_exchange(name);
  if (record == nullptr) return removed;
  // Its own bindings go with its matcher: no need to take them out one by one.
  while (!record->outgoing.empty()) {
    BindingRecord& binding = record->outgoing.front();
    removed.push_back(binding.to_binding());
    if (record->is_router) state_->rules.remove(binding);
    state_->count_binding(binding, -1);
    state_->bindings.remove(binding);
  }
  state_->remove_incoming(*record, &removed);
  if (record->is_router) --state_->tables.routers;
  if (state_->tables.find_exchange(name)->info.follows_slip) --state_->tables.slip_exchanges;
  state_->tables.exchange_slots.erase(name);
  state_->tables.exchanges.erase(record->slot());
  state_->free_slots.push_back(record->slot());
  state_->exchanges.erase(name);
  delete record;
  state_->changed = true;
  return removed;
}

void RouteBuilder::put_queue(std::string_view name, QueueId id, bool stores_all) {
  Endpoint* known = state_->find_endpoint(name, false);
  if (known != nullptr && known->destination == Destination::queue(id)) return;
  state_->changed = true;
  if (known != nullptr) state_->tables.storing_queues.erase(known->destination.queue_id());
  if (stores_all) state_->tables.storing_queues.insert(id, [id] { return id; });
  if (known == nullptr) {
    auto* record = new QueueRecord(name, id);
    const auto shared_name = [&] { return record->name; };
    *state_->queues.insert(name, shared_name).value = record;
    *state_->tables.queues.insert(name, shared_name).value = id;
    return;
  }
  *state_->tables.queues.edit(name) = id;
  for (const BindingRecord& binding : known->incoming) {
    BoundKey moved = bound_key(binding);
    moved.destination = Destination::queue(id);
    Exchange& source = state_->edit(*binding.source);
    source.remove_binding(bound_key(binding), binding.has_extra_rule);
    source.add_binding(moved, binding.has_extra_rule);
  }
  known->destination = Destination::queue(id);
}

std::vector<Binding> RouteBuilder::remove_queue(std::string_view name) {
  std::vector<Binding> removed;
  QueueRecord* const* found = state_->queues.find(name);
  if (found == nullptr) return removed;
  QueueRecord* record = *found;
  state_->remove_incoming(*record, &removed);
  state_->tables.storing_queues.erase(record->destination.queue_id());
  state_->tables.leaving_queues.erase(record->destination.queue_id());
  state_->tables.queues.erase(name);
  state_->queues.erase(name);
  delete record;
  state_->changed = true;
  return removed;
}

std::optional<protocol::AmqpError> RouteBuilder::validate(ExchangeType source_type,
                                                          const Binding& binding) {
  if (applies_extra_rule(source_type, binding)) {
    const std::string rule = config::only_rule_of(protocol::FieldTable(binding.arguments));
    config::RouterBinding ignored;
    if (auto error = config::read_router_binding(protocol::FieldTable(rule), &ignored))
      return error;
  }
  const auto of_type = definition_of(source_type).validate;
  return of_type == nullptr ? std::nullopt : of_type(binding);
}

bool RouteBuilder::bind(const Binding& binding) {
  ExchangeRecord* source = state_->find_exchange(binding.source);
  Endpoint* destination = state_->find_endpoint(binding.destination, binding.to_exchange);
  LEVERET_ASSERT(source != nullptr && destination != nullptr);
  if (state_->bindings.find({source, destination, binding.routing_key, binding.arguments})) {
    return false;
  }
  BindingRecord& record = state_->bindings.add(*source, *destination, binding);
  if (record.ordinal == 0) record.ordinal = state_->last_ordinal + 1;
  reserve_ordinal(record.ordinal);
  if (source->is_router) state_->rules.add(record);
  if (has_ambiguous_argument(binding.arguments)) ++source->ambiguous_bindings;
  Exchange& exchange = state_->edit(*source);
  record.has_extra_rule = applies_extra_rule(exchange.routes_as, binding);
  state_->count_binding(record, +1);
  exchange.add_binding(bound_key(record), record.has_extra_rule);
  ++(binding.to_exchange ? exchange.exchange_bindings : exchange.queue_bindings);
  return true;
}

bool RouteBuilder::contains(const Binding& binding) const {
  return state_->find_binding(binding) != nullptr;
}

std::optional<Binding> RouteBuilder::find(const Binding& binding) const {
  const BindingRecord* record = state_->find_binding(binding);
  return record == nullptr ? std::nullopt : std::optional(record->to_binding());
}

void RouteBuilder::reserve_ordinal(std::int64_t ordinal) {
  state_->last_ordinal = std::max(state_->last_ordinal, ordinal);
}

bool RouteBuilder::unbind(const Binding& binding) {
  BindingRecord* record = state_->find_binding(binding);
  if (record == nullptr) return false;
  state_->remove_binding(*record);
  return true;
}

std::size_t RouteBuilder::source_count(std::string_view exchange) const {
  const ExchangeRecord* record = state_->find_exchange(exchange);
  return record == nullptr ? 0 : record->outgoing.size();
}

std::size_t RouteBuilder::queue_binding_count(std::string_view queue) const {
  const Endpoint* record = state_->find_endpoint(queue, /*is_exchange=*/false);
  return record == nullptr ? 0 : record->incoming.size();
}

std::vector<Binding> RouteBuilder::bindings_from(std::string_view exchange,
                                                 BindingCursor* cursor) const {
  const ExchangeRecord* record = state_->find_exchange(exchange);
  return to_bindings(record == nullptr ? nullptr : &record->outgoing, state_->bindings, cursor);
}

std::vector<Binding> RouteBuilder::bindings_to(std::string_view destination, bool to_exchange,
                                               BindingCursor* cursor) const {
  const Endpoint* record = state_->find_endpoint(destination, to_exchange);
  return to_bindings(record == nullptr ? nullptr : &record->incoming, state_->bindings, cursor);
}

std::vector<Binding> RouteBuilder::bindings_like(const Binding& like) const {
  const ExchangeRecord* source = state_->find_exchange(like.source);
  const Endpoint* destination = state_->find_endpoint(like.destination, like.to_exchange);
  std::vector<Binding> found;
  if (destination == nullptr) return found;
  for (const BindingRecord& record : destination->incoming) {
    if (record.source == source && record.routing_key.view() == like.routing_key)
      found.push_back(record.to_binding());
  }
  return found;
}

bool RouteBuilder::has_ambiguous_types(const Binding& binding) const {
  const ExchangeRecord* source = state_->find_exchange(binding.source);
  return source != nullptr && !binding.arguments.empty() &&
         (source->ambiguous_bindings > 0 || has_ambiguous_argument(binding.arguments));
}

std::size_t RouteBuilder::binding_count() const {
  return state_->bindings.size();
}

std::size_t RouteBuilder::binding_bytes() const {
  return state_->binding_bytes;
}

std::vector<Binding> RouteBuilder::own_with_rule_of(const Binding& binding) const {
  const Endpoint* destination = state_->find_endpoint(binding.destination, binding.to_exchange);
  if (destination == nullptr) return {};
  return state_->rules.find(state_->find_exchange(binding.source), binding, destination);
}

std::optional<Binding> RouteBuilder::any_with_rule_of(const Binding& binding) const {
  const auto found = state_->rules.find(state_->find_exchange(binding.source), binding, nullptr);
  return found.empty() ? std::nullopt : std::optional(found.front());
}

std::vector<Binding> RouteBuilder::expired(std::int64_t wall_ms) const {
  return state_->rules.expired(wall_ms);
}

std::int64_t RouteBuilder::next_expiry_ms() const {
  return state_->rules.next_expiry_ms();
}

void RouteBuilder::set_control_queues(std::vector<QueueId> queues) {
  std::sort(queues.begin(), queues.end());
  state_->tables.control_queues =
      queues.empty() ? nullptr : std::make_shared<const std::vector<QueueId>>(std::move(queues));
  state_->changed = true;
}

const std::map<std::string, std::int64_t>& RouteBuilder::ignored_rules() const {
  return state_->ignored_rules;
}

bool RouteBuilder::exists_with_and_without_rule(const Binding& binding) const {
  const BindingRecord* record = state_->find_binding(binding);
  return record != nullptr && state_->bypassed_rules.involves(*record);
}

std::optional<Binding> RouteBuilder::bypassed_rule(std::string_view exchange) const {
  return state_->bypassed_rules.any_of(state_->find_exchange(exchange));
}

const RouterCounters* RouteBuilder::extra_rule_counters(std::string_view exchange) const {
  const Exchange* found = state_->tables.find_exchange(exchange);
  return found != nullptr && found->rules ? &found->rules->counters() : nullptr;
}

void RouteBuilder::set_leaving(QueueId id, bool is_leaving) {
  if (is_leaving) {
    state_->tables.leaving_queues.insert(id, [id] { return id; });
  } else {
    state_->tables.leaving_queues.erase(id);
  }
  state_->changed = true;
}

void RouteBuilder::set_tracing(bool on) {
  state_->tables.tracing = on;
  state_->changed = true;
}

void RouteBuilder::set_discarded_queue(std::optional<QueueId> queue) {
  state_->tables.discarded_queue = queue;
  state_->changed = true;
}

bool RouteBuilder::set_expected_at_default_exchange(config::DiscardReasons reasons) {
  if (state_->tables.expected_at_default_exchange == reasons) return false;
  state_->tables.expected_at_default_exchange = reasons;
  state_->changed = true;
  return true;
}

void RouteBuilder::invalidate_caches() {
  state_->changed = true;
}

std::uint64_t RouteBuilder::next_version() const {
  const std::uint64_t last = state_->last ? state_->last->version() : 0;
  return state_->changed ? last + 1 : last;
}

RouteSnapshotRef RouteBuilder::snapshot() {
  if (!state_->changed) return state_->last;
  state_->last = std::make_shared<const RouteSnapshot>(next_version(), state_->tables);
  state_->changed = false;
  return state_->last;
}

}  // namespace leveret::exchange
