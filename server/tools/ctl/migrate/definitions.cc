#include "server/tools/ctl/migrate/definitions.h"

#include <algorithm>
#include <cstdint>
#include <fmt/format.h>
#include <functional>
#include <utility>

#include "protocol/base/url.h"
#include "server/tools/ctl/migrate/delivery_limits.h"

namespace leveret::ctl::migration {
namespace {

std::string json_of_classic_queue(const JsonFields& row) {
  const JsonFields arguments = row.object("arguments");
  return server::json_object([&](JsonWriter& out) {
    for (const auto& [key, value] : row.all()) {
      if (key != "arguments") out.field(key, value);
    }
    out.object("arguments", [&] {
      for (const auto& [key, value] : arguments.all()) out.field(key, value);
      out.field("x-queue-type", "classic");
    });
  });
}

void add_import_report(const JsonFields& report, Findings* findings) {
  for (const JsonFields& item : report.objects("objects")) {
    const std::string object = item.text("object");
    const std::string outcome = item.text("outcome");
    const std::string remark = item.text_or("remark");
    // A vhost of the configuration file differs at least in RabbitMQ's description of it.
    if (outcome == "refused" || (outcome == "conflict" && !object.starts_with("vhost '"))) {
      findings->problems.push_back(fmt::format("The {} cannot be imported: {}.", object, remark));
    } else if (!remark.empty()) {
      findings->notes.push_back(fmt::format("The {}: {}.", object, remark));
    } else if (outcome == "changed" && !object.starts_with("vhost '")) {
      findings->notes.push_back(fmt::format("RabbitMQ's {} replaces that of Leveret.", object));
    }
  }
}

// An export names no type for a classic queue that is older than its vhost's default type.
void name_classic_queues(DefinitionStates* states) {
  std::set<std::string> with_other_default;
  for (const DefinitionSet* objects : {&states->in_old, &states->in_new}) {
    for (const auto& [id, vhost] : *objects) {
      if (vhost.section != Section::kVhosts) continue;
      const std::string type =
          vhost.row.object("metadata")
              .text_or("default_queue_type", vhost.row.text_or("default_queue_type"));
      if (type.find("quorum") != type.npos || type.find("stream") != type.npos)
        with_other_default.insert(vhost.vhost());
    }
  }
  for (auto& [id, object] : states->in_old) {
    if (object.section != Section::kQueues || !with_other_default.contains(object.vhost()))
      continue;
    const QueueFacts queue(object.row);
    if (queue.type() == "classic" && !queue.sets("queue-type"))
      object.row = JsonFields::parse(json_of_classic_queue(object.row));
  }
}

// RabbitMQ leaves the bindings of a queue out of its export while the queue's node is down.
bool is_fully_running(const OldBroker& broker) {
  for (const JsonFields& node : broker.list("nodes?columns=name,running,partitions")) {
    if (!node.flag("running") || !node.words("partitions").empty()) return false;
  }
  for (const JsonFields& vhost : broker.list("vhosts?columns=name,cluster_state")) {
    const JsonFields nodes = vhost.object("cluster_state");
    for (const auto& [node, state] : nodes.all()) {
      if (state.string() != "running") return false;
    }
  }
  return std::ranges::none_of(broker.queues(), &QueueFacts::is_down);
}

std::string removal_note_for(const Definition& object) {
  return fmt::format("The {} is gone from RabbitMQ, so it is removed in Leveret.", object.shown());
}

// A policy that exempts queues from another comes first, as does an administrator who replaces
// another.
std::int64_t import_priority_of(const Definition* object) {
  if (object->is_administrator()) return 1;
  return object->is_policy() ? object->policy().get("priority").integer().value_or(0) : 0;
}

}  // namespace

DefinitionSet Definitions::read_old(Findings* findings) const {
  const JsonFields json = old_.get("definitions");
  const std::string cluster = cluster_id_in(json.objects("global_parameters"));
  // A node that was reset has none of the objects, although nobody has removed them.
  if (!cluster.empty() && cluster != old_.cluster_id())
    throw Outage(fmt::format("{} now leads to a broker with another internal_cluster_id.",
                             settings_.management.shown()));
  DefinitionSet exported = read_definition_set(json, settings_.vhost.value_or(""));
  DefinitionSet wanted;
  const auto is_wanted = [&wanted](const DefinitionId& id) { return wanted.contains(id); };
  for (auto& [id, object] : exported) {
    const std::string component = object.row.text_or("component");
    if (component == "shovel" || component == "federation-upstream") {
      findings->problems.push_back(
          fmt::format("The {} is not imported, because it would run on both brokers. Delete it in "
                      "RabbitMQ, and "
                      "create it in Leveret.",
                      object.shown()));
      continue;
    }
    if (object.section == Section::kQueues && QueueFacts(object.row).is_temporary()) continue;
    // RabbitMQ keeps this parameter after its last limit is cleared, and Leveret does not.
    if (component == "vhost-limits" && object.row.table("value").empty()) continue;
    // An export is not a snapshot, so it can have a new binding and lack its queue.
    if (std::ranges::all_of(object.needs(), is_wanted)) wanted.emplace(id, std::move(object));
  }
  return wanted;
}

DefinitionStates Definitions::read_states(Findings* findings) const {
  const std::string vhost = settings_.vhost.value_or("");
  DefinitionSet in_old = read_old(findings);
  const JsonFields exported = new_.get("definitions");
  DefinitionStates states{std::move(in_old), read_definition_set(exported, vhost),
                          Baseline(exported, new_.name_for({"", "definitions"}) + "-", vhost)};
  for (const auto& [id, versions] : states.baseline.objects) {
    if (!states.in_old.contains(id)) states.missing.insert(id);
  }
  // An export that is written while a queue is deleted can have the queue and lack its bindings.
  // So an object is gone only if two exports lack it, and nothing was down around the second.
  states.is_complete = states.missing.empty() || is_fully_running(old_);
  if (!states.missing.empty() && states.is_complete) {
    Findings repeated;
    states.in_old = read_old(&repeated);
    states.is_complete = is_fully_running(old_);
  }
  name_classic_queues(&states);
  return states;
}

JsonFields Definitions::send(const Objects& objects, bool dry_run) const {
  std::map<Section, std::vector<protocol::FieldTable>> sections;
  for (const Definition* object : objects) sections[object->section].push_back(object->row.all());
  const auto write = [&sections](JsonWriter& out) {
    for (const auto& [section, rows] : sections) out.field(name_of(section), rows);
  };
  return new_.import(server::json_object(write), dry_run);
}

bool Definitions::is_same_in_leveret(const Definition& object) const {
  try {
    return send({&object}, /*dry_run=*/true).integer("same") == 1;
  } catch (const Failure& failure) {
    if (failure.code != EX_DATAERR) throw;
    return false;
  }
}

void Definitions::note(const std::string& text) {
  if (noted_.insert(text).second) notes_.push_back(text);
}

DefinitionPlan Definitions::make_plan(const DefinitionStates& states) {
  DefinitionPlan plan = plan_definitions(states, required_);
  for (const std::string& text : plan.notes) note(text);
  const auto is_skipped = [this](const Definition* object) {
    if (object->section == Section::kUsers && object->row.text("name") == new_.user()) {
      note(fmt::format(
          "User '{}' keeps its Leveret password and tags, because this command logs in with them.",
          new_.user()));
      return true;
    }
    const auto refused = refused_.find(object->id);
    return refused != refused_.end() && refused->second == object->version;
  };
  std::erase_if(plan.imports, is_skipped);
  std::erase_if(plan.contested, is_skipped);
  for (const Definition* object : plan.contested) {
    if (is_same_in_leveret(*object)) {
      plan.imports.push_back(object);
    } else {
      note(fmt::format("The {} differs between the brokers. Leveret keeps its own version.",
                       object->shown()));
    }
  }
  // A router may prefer its oldest binding, so the order of the export is kept.
  std::ranges::sort(plan.imports, {}, &Definition::position);
  std::ranges::stable_sort(plan.imports, std::greater(), import_priority_of);
  return plan;
}

bool Definitions::allows(DefinitionGuard& guard, Change change, const Definition& object) {
  const std::string objection = guard.objection_to(change, object);
  if (objection.empty() || (change == Change::kImport && is_same_in_leveret(object))) return true;
  note(change == Change::kImport
           ? fmt::format("RabbitMQ's {} is not imported, because {}.", object.shown(), objection)
           : fmt::format("The {} is gone from RabbitMQ. It is not removed in Leveret, because {}.",
                         object.shown(), objection));
  return false;
}

std::string Definitions::preview(Findings* findings) {
  const DefinitionStates states = read_states(findings);
  DefinitionPlan plan = make_plan(states);
  DefinitionGuard guard(new_, states.in_new);
  std::erase_if(plan.imports, [&](const auto* it) { return !allows(guard, Change::kImport, *it); });
  const JsonFields report = send(plan.imports, /*dry_run=*/true);
  Findings of_import;
  add_import_report(report, &of_import);
  for (const std::string& text : of_import.notes) note(text);
  for (std::string& text : of_import.problems) findings->problems.push_back(std::move(text));
  for (const Definition* object : plan.removals) {
    if (allows(guard, Change::kRemoval, *object)) note(removal_note_for(*object));
  }
  for (const auto& [id, object] : states.in_new) {
    if (states.in_old.contains(id) || states.baseline.objects.contains(id)) continue;
    if (object.section == Section::kUsers)
      note(fmt::format("Leveret keeps its {}, which RabbitMQ does not have.", object.shown()));
    if (object.is_policy() && !object.row.text("name").starts_with(kDeliveryLimitPolicy))
      note(fmt::format(
          "Only Leveret has the {}. Check that it drops no messages of the imported queues.",
          QueueName{object.vhost(), object.row.text("name")}.shown(
              object.section == Section::kPolicies ? "policy" : "operator policy")));
  }
  for (std::string& text : take_notes()) findings->notes.push_back(std::move(text));
  return fmt::format("Definitions: {} new, {} changed, {} already in Leveret.",
                     report.integer("new"), report.integer("changed"),
                     report.integer("same") + plan.unchanged);
}

// An import leaves the limits that it does not name.
void Definitions::remove_surplus_limits(const Definition& user, const Definition& present) const {
  const JsonFields limits = present.row.object("limits");
  for (const auto& [limit, value] : limits.all()) {
    if (user.row.object("limits").has(limit)) continue;
    new_.request("DELETE",
                 fmt::format("user-limits/{}/{}", percent_encode(user.row.text("name")), limit), "",
                 /*may_be_missing=*/true);
  }
}

void Definitions::import_objects(const Objects& objects, DefinitionGuard& guard,
                                 DefinitionStates* states, Findings* findings) {
  Objects sent;
  std::set<std::string> failed;
  const auto send_allowed = [&](Objects batch) {
    std::erase_if(batch, [&](const auto* it) { return !allows(guard, Change::kImport, *it); });
    if (batch.empty()) return;
    const JsonFields report = send(batch, /*dry_run=*/false);
    add_import_report(report, findings);
    for (const JsonFields& item : report.objects("objects")) {
      if (item.text("outcome") == "refused" || item.text("outcome") == "conflict")
        failed.insert(item.text("object"));
    }
    sent.insert(sent.end(), batch.begin(), batch.end());
  };
  Objects together;
  for (const Definition* object : objects) {
    // The effect of a policy depends on the others, so each is judged after the previous import.
    const bool is_alone =
        object->is_policy() && states->in_new.contains(id_of_vhost(object->vhost()));
    is_alone ? send_allowed({object}) : together.push_back(object);
  }
  send_allowed(std::move(together));
  if (sent.empty()) return;
  auto& baseline = states->baseline.objects;
  for (const Definition* user : sent) {
    if (user->section != Section::kUsers || failed.contains(user->shown())) continue;
    const auto present = states->in_new.find(user->id);
    if (present != states->in_new.end() && baseline.contains(user->id) &&
        baseline.at(user->id).in_new == present->second.version)
      remove_surplus_limits(*user, present->second);
  }
  const DefinitionSet after =
      read_definition_set(new_.get("definitions"), settings_.vhost.value_or(""));
  for (const Definition* object : sent) {
    const auto copy = after.find(object->id);
    const bool has_failed = object->section != Section::kVhosts && failed.contains(object->shown());
    if (copy == after.end() || has_failed) {
      refused_[object->id] = object->version;
    } else {
      baseline[object->id] = {object->vhost(), object->version, copy->second.version};
    }
  }
}

void Definitions::remove(const Definition& object) {
  try {
    if (object.section != Section::kBindings) {
      new_.request("DELETE", object.path(), "", /*may_be_missing=*/true);
    } else {
      for (const JsonFields& row : new_.list(object.path() + "?explain=true")) {
        if (Definition(Section::kBindings, row).id != object.id) continue;
        if (row.has("declared_in"))
          throw Failure(EX_DATAERR, fmt::format("It is declared in {}.", row.text("declared_in")));
        new_.request("DELETE", object.path() + "/" + percent_encode(row.text("properties_key")), "",
                     /*may_be_missing=*/true);
      }
    }
    note(removal_note_for(object));
  } catch (const Failure& failure) {
    note(fmt::format("The {} is gone from RabbitMQ, and stays in Leveret. {}", object.shown(),
                     failure.what()));
  }
}

// The baseline is saved last. After a crash, the next call finds that the brokers agree.
std::vector<std::string> Definitions::import_changes() {
  using std::chrono::steady_clock;
  const steady_clock::time_point start = steady_clock::now();
  Findings findings;
  DefinitionStates states = read_states(&findings);
  const DefinitionPlan plan = make_plan(states);
  const steady_clock::duration cost = steady_clock::now() - start;
  DefinitionGuard guard(new_, states.in_new);
  // Imports come first, so that no message is unroutable while one binding replaces another.
  import_objects(plan.imports, guard, &states, &findings);
  for (const Definition* object : plan.removals) {
    if (!allows(guard, Change::kRemoval, *object)) continue;
    remove(*object);
    states.baseline.objects.erase(object->id);
  }
  for (const DefinitionId& id : plan.released) states.baseline.objects.erase(id);
  if (const std::string changes = states.baseline.changes_as_json(); !changes.empty()) {
    const JsonFields report = new_.import(changes, /*dry_run=*/false);
    if (report.integer("refused") > 0) add_import_report(report, &findings);
  }
  for (const std::string& text : findings.notes) note(text);
  required_.clear();
  due_at_ = steady_clock::now() + std::clamp<steady_clock::duration>(
                                      10 * cost, std::chrono::seconds(2), std::chrono::seconds(30));
  return std::move(findings.problems);
}

void Definitions::forget(const QueueName& queue) {
  required_.insert({id_of_vhost(queue.vhost), id_of_queue(queue)});
  refused_.clear();
}

}  // namespace leveret::ctl::migration
