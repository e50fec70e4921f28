#include "server/tools/ctl/migrate/definition_guard.h"

#include <cstdint>
#include <fmt/format.h>
#include <iterator>
#include <utility>

#include "protocol/base/words.h"

namespace leveret::ctl::migration {
namespace {

// `effect`: one object in the preview of a policy.
bool shortens_lifetime(const JsonFields& effect) {
  const auto limit = [&effect](const char* when, const char* key) {
    return effect.object(when).get(key).integer().value_or(INT64_MAX);
  };
  return limit("after", "message-ttl") < limit("before", "message-ttl") ||
         limit("after", "expires") < limit("before", "expires");
}

// The preview counts only what is dropped at once. Messages that nobody reads would expire later.
bool drops_messages(const JsonFields& preview, std::set<std::string> unread_queues) {
  if (preview.integer("lost") > 0) return true;
  const Rows effects = preview.objects("objects");
  bool shortens_any = false;
  for (const JsonFields& effect : effects) {
    if (effect.text("kind") != "queue") continue;
    const bool shortens = shortens_lifetime(effect);
    if (unread_queues.erase(effect.text("name")) > 0 && shortens) return true;
    shortens_any |= shortens;
  }
  const bool omits_queues = preview.integer("changed") > std::ssize(effects);
  return shortens_any && omits_queues && !unread_queues.empty();
}

}  // namespace

DefinitionGuard::DefinitionGuard(const NewBroker& broker, const DefinitionSet& present)
    : new_(broker), present_(present) {
  for (const auto& [id, object] : present) {
    if (object.is_administrator()) administrators_.insert(id);
  }
}

std::string DefinitionGuard::objection_to(Change change, const Definition& object) {
  if (object.is_policy()) return objection_to_policy(change, object);
  const bool is_user = object.section == Section::kUsers;
  if (!new_.user().empty() && object.row.text_or(is_user ? "name" : "user") == new_.user() &&
      (is_user || present_.contains(object.id)))
    return "this command logs in as that user";
  if (change == Change::kImport && object.is_administrator()) {
    administrators_.insert(object.id);
  } else if (administrators_.contains(object.id)) {
    if (administrators_.size() == 1) return "Leveret would have no administrator";
    administrators_.erase(object.id);
  }
  return "";
}

std::string DefinitionGuard::objection_to_policy(Change change, const Definition& policy) {
  if (!filled_queues_) {
    filled_queues_ = new_.list("queues?columns=vhost,name,messages,consumers");
    std::erase_if(*filled_queues_,
                  [](const JsonFields& row) { return row.count_or("messages", 0) == 0; });
  }
  const std::string vhost = policy.vhost();
  bool has_messages = false;
  std::set<std::string> unread;
  for (const JsonFields& queue : *filled_queues_) {
    if (queue.text("vhost") != vhost) continue;
    has_messages = true;
    if (queue.count_or("consumers", 0) == 0) unread.insert(queue.text("name"));
  }
  if (!has_messages) return "";
  const std::string path = fmt::format(
      "{}/{}/{}/preview", policy.section == Section::kPolicies ? "policies" : "operator-policies",
      percent_encode(vhost), percent_encode(policy.row.text("name")));
  const std::string body =
      change == Change::kRemoval ? R"({"delete":true})" : server::to_json(policy.policy().all());
  try {
    const auto preview = new_.request("POST", path, body, /*may_be_missing=*/true);
    if (preview && drops_messages(JsonFields::parse(*preview), std::move(unread)))
      return "that would drop messages";
  } catch (const Failure& failure) {
    // The import refuses an invalid policy too, and says why.
    if (failure.code != EX_DATAERR) return fmt::format("its effect is unknown: {}", failure.what());
  }
  return "";
}

}  // namespace leveret::ctl::migration
