#include "server/tools/ctl/migrate/definitions.h"

#include <array>
#include <fmt/format.h>
#include <utility>

namespace leveret::ctl::migration {
namespace {

// Queues are read on their own.
constexpr std::array kPlainSections{
    "vhosts",     "users",    "permissions",       "topic_permissions",
    "parameters", "policies", "global_parameters", "exchanges",
    "bindings"};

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

}  // namespace

bool Definitions::is_wanted(const std::string& section, const JsonFields& row,
                            Findings* findings) const {
  if (!old_.includes(row)) return false;
  const std::string name = row.text_or("name");
  if (section == "vhosts") return name == settings_.vhost.value_or(name);
  if (section == "global_parameters")
    return name != "internal_cluster_id" && name != "cluster_name" && !name.starts_with("migrate-");
  if (section == "users" && name == new_.user()) {
    findings->notes.push_back(fmt::format(
        "User '{}' keeps its Leveret password and tags, because this command logs in with them.",
        name));
    return false;
  }
  const std::string component = row.text_or("component");
  if (section == "parameters" && (component == "shovel" || component == "federation-upstream")) {
    findings->problems.push_back(fmt::format(
        "The {} is not imported, because it would run on both brokers. Delete it in RabbitMQ, and "
        "create it in Leveret.",
        QueueName{row.text("vhost"), name}.shown(component)));
    return false;
  }
  return true;
}

void Definitions::read_queues(const JsonFields& exported, Objects* objects,
                              std::set<QueueName>* left_out) const {
  // An export names no type for a classic queue that is older than its vhost's default type.
  std::set<std::string> with_other_default;
  for (const Rows& vhosts : {exported.objects("vhosts"), new_.list("vhosts")}) {
    for (const JsonFields& vhost : vhosts) {
      const std::string type =
          vhost.object("metadata")
              .text_or("default_queue_type", vhost.text_or("default_queue_type"));
      if (type.find("quorum") != type.npos || type.find("stream") != type.npos)
        with_other_default.insert(vhost.text("name"));
    }
  }
  for (const JsonFields& row : exported.objects("queues")) {
    const QueueFacts queue(row);
    if (!old_.includes(row) || queue.is_temporary()) {
      left_out->insert(queue.id());
      continue;
    }
    const bool needs_type = with_other_default.contains(queue.id().vhost) &&
                            queue.type() == "classic" && !queue.sets("queue-type");
    objects->push_back({"queues",
                        needs_type ? json_of_classic_queue(row) : server::to_json(row.all()),
                        queue.id()});
  }
}

Definitions::Objects Definitions::read(Findings* findings) const {
  const JsonFields exported = old_.get("definitions");
  Objects objects;
  std::set<QueueName> left_out;
  read_queues(exported, &objects, &left_out);
  for (const std::string section : kPlainSections) {
    for (const JsonFields& row : exported.objects(section)) {
      QueueName queue;
      if (section == "bindings" && row.text_or("destination_type", "queue") == "queue")
        queue = {row.text("vhost"), row.text("destination")};
      if (is_wanted(section, row, findings) && !left_out.contains(queue))
        objects.push_back({section, server::to_json(row.all()), std::move(queue)});
    }
  }
  return objects;
}

JsonFields Definitions::send(const Objects& objects, bool dry_run) const {
  std::map<std::string, std::vector<JsonWriter::Raw>> sections;
  for (const Object& object : objects) sections[object.section].push_back({object.json});
  const auto write = [&sections](JsonWriter& out) {
    for (const auto& [section, items] : sections) out.field(section, items);
  };
  return new_.import(server::json_object(write), dry_run);
}

std::string Definitions::preview(Findings* findings) const {
  const JsonFields report = send(read(findings), /*dry_run=*/true);
  add_import_report(report, findings);
  return fmt::format("Definitions: {} new, {} changed, {} already in Leveret.",
                     report.integer("new"), report.integer("changed"), report.integer("same"));
}

std::vector<std::string> Definitions::import_changes() {
  Findings findings;
  Objects objects = read(&findings);
  std::erase_if(objects, [this](const Object& object) {
    return imported_[object.queue].contains(object.section + object.json);
  });
  if (!objects.empty()) add_import_report(send(objects, /*dry_run=*/false), &findings);
  for (const Object& object : objects) imported_[object.queue].insert(object.section + object.json);
  due_at_ = std::chrono::steady_clock::now() + std::chrono::seconds(5);
  return std::move(findings.problems);
}

void Definitions::forget(const QueueName& queue) {
  imported_.erase(queue);
}

}  // namespace leveret::ctl::migration
