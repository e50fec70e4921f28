#include "server/tools/ctl/migrate/new_broker.h"

#include <cstddef>
#include <fmt/format.h>
#include <utility>

#include "config/rabbitmq/subscription_queues.h"
#include "protocol/base/crypto.h"
#include "protocol/base/words.h"

namespace leveret::ctl::migration {
namespace {

std::string short_hash(const std::string& text, std::size_t bytes) {
  return encode_hex(sha256(text).substr(0, bytes));
}

std::string vhost_and_name(const std::string& vhost, const std::string& name) {
  return percent_encode(vhost) + "/" + percent_encode(name);
}

}  // namespace

std::string name_after_import(const QueueName& id) {
  return config::mqtt_session_queue_for(id.name).value_or(id.name);
}

NewBroker::NewBroker(const Invocation& call, const OldBroker& old)
    : call_(call), old_(old), prefix_("migrate-" + short_hash(old.cluster_id(), 4) + "-") {
  const JsonFields me = get("whoami");
  if (!has_word(me.words("tags"), "administrator")) {
    throw Failure(EX_NOPERM, fmt::format("User '{}' needs the tag administrator in Leveret.",
                                         me.text("name")));
  }
  if (call.has("url")) user_ = me.text("name");
  if (cluster_id_in(list("global-parameters")) == old.cluster_id()) {
    throw Failure(EX_USAGE,
                  "The URL leads to the broker that is to receive the messages, or to one with the "
                  "same internal_cluster_id. Give the management URL of the old broker.");
  }
}

std::optional<std::string> NewBroker::request(const char* method, const std::string& path,
                                              const std::string& body, bool may_be_missing) const {
  server::HttpResponse response;
  try {
    response = call_.send(method, path, body);
  } catch (const Failure& failure) {
    if (failure.code != EX_UNAVAILABLE && failure.code != EX_TEMPFAIL) throw;
    throw Outage(fmt::format("Cannot reach Leveret: {}", failure.what()));
  }
  if (response.status < 300) return std::move(response.body);
  if (response.status == 404 && may_be_missing) return std::nullopt;
  const JsonFields error = JsonFields::parse(response.body.starts_with('{') ? response.body : "");
  const std::string text =
      fmt::format("Leveret refuses {} /api/{}: {}", method, split_at(path, '?').first,
                  error.text_or("reason", fmt::format("status {}", response.status)));
  if (response.status >= 500 || response.status == 429) throw Outage(text);
  throw Failure(response.status == 401 ? EX_NOPERM : EX_DATAERR, text);
}

JsonFields NewBroker::get(const std::string& path) const {
  return JsonFields::parse(*request("GET", path, "", /*may_be_missing=*/false));
}

Rows NewBroker::list(const std::string& path) const {
  return parse_rows(*request("GET", path, "", /*may_be_missing=*/false));
}

JsonFields NewBroker::import(const std::string& definitions, bool dry_run) const {
  return JsonFields::parse(
      *request("POST", dry_run ? "definitions?dry_run=true" : "definitions?report=true",
               definitions, /*may_be_missing=*/false));
}

std::map<QueueName, QueueFacts> NewBroker::queues() const {
  std::map<QueueName, QueueFacts> all;
  for (JsonFields& row : list(fmt::format("queues?{}", QueueFacts::kColumns))) {
    const QueueFacts facts(std::move(row));
    all.emplace(facts.id(), facts);
  }
  return all;
}

std::optional<QueueFacts> NewBroker::queue(const QueueName& id) const {
  const std::string path = fmt::format(
      "queues/{}?{}", vhost_and_name(id.vhost, name_after_import(id)), QueueFacts::kColumns);
  const auto json = request("GET", path, "", /*may_be_missing=*/true);
  if (!json) return std::nullopt;
  return QueueFacts(JsonFields::parse(*json));
}

void NewBroker::renew_expiry(const QueueName& id) const {
  const std::string path = "queues/" + vhost_and_name(id.vhost, id.name);
  if (const auto declaration = request("GET", path + "?columns=durable,auto_delete,arguments", "",
                                       /*may_be_missing=*/true))
    request("PUT", path, *declaration, /*may_be_missing=*/true);
}

std::string NewBroker::name_for(const QueueName& id) const {
  return prefix_ + short_hash(vhost_and_name(id.vhost, id.name), 8);
}

Rows NewBroker::own_rows(const std::string& path) const {
  Rows rows = list(path);
  std::erase_if(rows, [this](const JsonFields& row) {
    return !row.text("name").starts_with(prefix_) || !old_.includes(row);
  });
  return rows;
}

std::vector<ShovelStatus> NewBroker::shovels() const {
  std::vector<ShovelStatus> all;
  for (const JsonFields& row : own_rows("shovels")) {
    all.push_back({row.text("vhost"), row.text("name"), row.text_or("src_queue"), row.text("state"),
                   row.text_or("reason"), row.integer("forwarded"), row.integer("pending"),
                   row.get("next_offset").integer()});
  }
  return all;
}

bool NewBroker::has_shovels() const {
  return !own_rows("parameters/shovel?columns=vhost,name").empty();
}

void NewBroker::put_shovel(const std::string& name, const QueueName& id,
                           const std::string& destination, const QueueFacts& settings,
                           std::int64_t offset) const {
  const std::string body = server::json_object([&](JsonWriter& out) {
    out.object("value", [&] {
      out.field("src-uri", old_.shovel_uri(id.vhost)).field("src-queue", id.name);
      // Consumers and dead-lettering depend on the routing key that a message was published with.
      out.field("dest-uri", "amqp:///" + percent_encode(id.vhost) + "?keep_routing=true" +
                                (settings.is_stream() ? "" : "&migration=true"));
      out.field("dest-queue", destination);
      // A queue that the shovel declared would lack its arguments and bindings.
      out.field("src-predeclared", true).field("dest-predeclared", true);
      // Every message of such a queue is at its last attempt.
      if (settings.limit("delivery-limit") == 0) out.field("src-prefetch-count", 1);
      out.object("src-consumer-args", [&] {
        if (!settings.is_stream()) {
          // A consumer that comes back is served first, until the shovel is stopped.
          out.field("x-priority", INT16_MIN);
        } else if (offset > 0) {
          out.field("x-stream-offset", offset);
        } else {
          out.field("x-stream-offset", "first");
        }
      });
    });
  });
  request("PUT", "parameters/shovel/" + vhost_and_name(id.vhost, name), body,
          /*may_be_missing=*/false);
}

void NewBroker::start_shovel(const QueueName& id, const QueueFacts& settings,
                             std::int64_t offset) const {
  put_shovel(name_for(id), id, name_after_import(id), settings, offset);
}

// A shovel consumes only when its destination exists, and this one's never does.
std::string NewBroker::start_test_shovel(const QueueName& id) const {
  std::string name = prefix_ + "test-" + encode_hex(random_bytes(4));
  put_shovel(name, id, name, QueueFacts(), 0);
  return name;
}

void NewBroker::stop_shovel(const ShovelStatus& shovel) const {
  request("POST", "shovels/vhost/" + vhost_and_name(shovel.vhost, shovel.name) + "/stop", "",
          /*may_be_missing=*/true);
}

void NewBroker::delete_shovel(const ShovelStatus& shovel) const {
  request("DELETE", "parameters/shovel/" + vhost_and_name(shovel.vhost, shovel.name), "",
          /*may_be_missing=*/true);
}

std::optional<std::int64_t> NewBroker::saved_offset(const QueueName& stream) const {
  const auto json =
      request("GET", "global-parameters/" + name_for(stream), "", /*may_be_missing=*/true);
  if (!json) return std::nullopt;
  return JsonFields::parse(*json).object("value").integer("next_offset");
}

}  // namespace leveret::ctl::migration
