#include "exchange/binding_index.h"

#include <iterator>
#include <memory>
#include <string>

namespace leveret::exchange {

Binding BindingRecord::to_binding() const {
  return {.source = std::string(source->name.view()),
          .destination = std::string(destination->name.view()),
          .to_exchange = destination->destination.is_exchange(),
          .routing_key = std::string(routing_key.view()),
          .arguments = std::string(arguments.view()),
          .ordinal = ordinal,
          .expires_at_ms = expires_at_ms,
          .ignores_rule = ignores_rule};
}

BindingIndex::Identity BindingIndex::RecordTraits::lookup(const BindingRecord* record) {
  return {record->source, record->destination, record->routing_key.view(),
          record->arguments.view()};
}

bool BindingIndex::RecordTraits::equal(const BindingRecord* record, const Identity& identity) {
  return lookup(record) == identity;
}

std::uint64_t BindingIndex::RecordTraits::hash(const Identity& identity, unsigned round) {
  const auto number = [](const void* at) { return reinterpret_cast<std::uintptr_t>(at); };
  const std::uint64_t ends = fold_multiply(number(identity.source) ^ kHashSecret.first,
                                           number(identity.destination) ^ kHashSecret.second);
  return fold_multiply(ends ^ hash_bytes(identity.routing_key, 2 * round),
                       hash_bytes(identity.arguments, 2 * round + 1));
}

void BindingIndex::track(const std::shared_ptr<BindingPosition>& position) {
  std::erase_if(positions_, [](const auto& it) { return it.expired(); });
  positions_.push_back(position);
}

void BindingIndex::clear() {
  for (const auto& tracked : positions_) {
    if (const auto position = tracked.lock()) position->last = nullptr;
  }
  by_identity_.for_each([](BindingRecord* record, Nothing) {
    record->source->outgoing.erase(record->source->outgoing.iterator_to(*record));
    record->destination->incoming.erase(record->destination->incoming.iterator_to(*record));
    delete record;
  });
  by_identity_.clear();
  size_ = 0;
}

BindingRecord* BindingIndex::find(const Identity& identity) const {
  BindingRecord* const* record = by_identity_.find_key(identity);
  return record == nullptr ? nullptr : *record;
}

BindingRecord& BindingIndex::add(ExchangeRecord& source, Endpoint& destination,
                                 const Binding& binding) {
  auto owned = std::make_unique<BindingRecord>();
  owned->source = &source;
  owned->destination = &destination;
  owned->routing_key = SharedString(binding.routing_key);
  owned->arguments = SharedString(binding.arguments);
  owned->ordinal = binding.ordinal;
  owned->ignores_rule = binding.ignores_rule;
  owned->expires_at_ms = binding.expires_at_ms;
  BindingRecord* record = owned.get();
  by_identity_.insert(RecordTraits::lookup(record), [record] { return record; });
  owned.release();
  source.outgoing.push_back(*record);
  destination.incoming.push_back(*record);
  ++size_;
  return *record;
}

void BindingIndex::remove(BindingRecord& record) {
  const auto previous_in = [&record](auto& list) {
    return &list.front() == &record ? nullptr : &*std::prev(list.iterator_to(record));
  };
  for (const auto& tracked : positions_) {
    const auto position = tracked.lock();
    if (!position || position->last != &record) continue;
    position->last = position->is_outgoing ? previous_in(record.source->outgoing)
                                           : previous_in(record.destination->incoming);
  }
  by_identity_.erase(RecordTraits::lookup(&record));
  record.source->outgoing.erase(record.source->outgoing.iterator_to(record));
  record.destination->incoming.erase(record.destination->incoming.iterator_to(record));
  delete &record;
  --size_;
}

}  // namespace leveret::exchange
