#include <gtest/gtest.h>
#include <map>
#include <memory>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "config/metadata/metadata_database.h"
#include "metadata_test_database.h"

namespace leveret::config::metadata_model_test {
namespace {

// Everything of a kind, by key, as its row.
using Model = std::map<std::pair<Kind, Row>, Row>;

Change random_change() {
  // Few names, so that changes meet; odd bytes, so that they are kept.
  const auto name = *rc::gen::element<std::string>("", "a", "b", std::string("\0\xff", 2), "a.b");
  const auto other = *rc::gen::element<std::string>("x", "y");
  const auto bytes = *rc::gen::container<std::string>(rc::gen::arbitrary<char>());
  const auto origin = *rc::gen::element(Origin::kClient, Origin::kConfiguration);
  const auto number = *rc::gen::inRange<std::int64_t>(1, 1'000'000'000'000);
  Change change;
  switch (*rc::gen::inRange(0, 6)) {
    case 0:
      change = put_vhost({name, bytes, {bytes, other}, {number, -1}}, origin);
      break;
    case 1: {
      QueueDefinition queue{name, other, true, number % 2 == 0, bytes};
      change = put_queue(queue, static_cast<std::uint64_t>(number), origin);
      break;
    }
    case 2: {
      BindingDefinition binding{name, other, name, DestinationKind::kQueue, other, bytes};
      change = put_binding(binding, origin);
      break;
    }
    case 3:
      change = put_user({name, bytes, other, {}, {number, number}}, origin);
      break;
    case 4:
      change = put_policy({name, other, bytes, ApplyTo::kQueues, 3, bytes}, origin);
      break;
    default:
      change = put_parameter({name, other, name, bytes}, origin);
  }
  change.remove = *rc::gen::inRange(0, 3) == 0;
  return change;
}

void apply_to_model(const Change& change, Model* model) {
  const std::pair key(change.kind, key_of(table_of(change.kind).name, change.row));
  if (change.remove) {
    model->erase(key);
  } else {
    (*model)[key] = change.row;
  }
}

template <typename Items, typename Put>
void add(const Items& items, Put put, Model* model) {
  for (const auto& item : items) apply_to_model(put(item), model);
}

Model model_of(const AllStored& all) {
  Model model;
  add(
      all.vhosts, [](const auto& v) { return put_vhost(v.definition, v.origin); }, &model);
  add(
      all.users, [](const auto& u) { return put_user(u.definition, u.origin); }, &model);
  add(
      all.queues, [](const auto& q) { return put_queue(q.definition, q.store_id, q.origin); },
      &model);
  add(
      all.bindings, [](const auto& b) { return put_binding(b.definition, b.origin); }, &model);
  add(
      all.policies, [](const auto& p) { return put_policy(p.definition, p.origin); }, &model);
  add(
      all.parameters, [](const auto& p) { return put_parameter(p.definition, p.origin); }, &model);
  return model;
}

RC_GTEST_PROP(MetadataModel, AnyChangesSurviveAnyRestarts, ()) {
  const TestDirectory directory;
  Model model;
  std::int64_t highest_id = 0;
  const int runs = *rc::gen::inRange(1, 4);
  for (int run = 0; run <= runs; ++run) {
    MetadataDatabase store(options_for(directory));
    RC_ASSERT(store.notices().empty());
    RC_ASSERT(model_of(take_all(store)) == model);
    RC_ASSERT(store.take_store_id() > static_cast<std::uint64_t>(highest_id));
    const bool threaded = *rc::gen::arbitrary<bool>();
    if (threaded) store.start([](const std::string&) { std::abort(); });
    const int transactions = *rc::gen::inRange(0, 8);
    for (int i = 0; i < transactions; ++i) {
      std::vector<Change> changes;
      const int size = *rc::gen::inRange(0, 6);
      for (int j = 0; j < size; ++j) {
        changes.push_back(random_change());
        apply_to_model(changes.back(), &model);
        if (changes.back().kind == Kind::kQueue && !changes.back().remove) {
          highest_id = std::max(highest_id, store_id_of(changes.back().row));
        }
      }
      if (threaded) {
        store.submit(std::move(changes), [](const auto& error) {
          if (error) std::abort();
        });
      } else {
        store.commit(changes);
      }
    }
  }
}

}  // namespace
}  // namespace leveret::config::metadata_model_test
