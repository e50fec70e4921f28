#include "server/links/shovels/transfer.h"

#include <exception>
#include <utility>

namespace leveret::server {

Transfer::Transfer(Loops& loops, const Latest<Users>& users,
                   const config::ParameterDefinition& definition,
                   const config::ShovelSettings& settings, SavedPosition& position,
                   ShovelProgress& progress)
    : loops_(loops),
      users_(users),
      definition_(definition),
      settings_(settings),
      progress_(progress),
      source_(settings, definition.name, position, progress),
      outbox_(settings,
              [this](const ShovelMessage& message, bool was_oldest) {
                source_.confirm(source_link_.client(), message, was_oldest, outbox_.oldest());
                source_link_.note_working();
              }),
      source_link_("source", settings.source.uris, settings.reconnect_delay,
                   [this](const Url& uri, const std::atomic<bool>& give_up) {
                     return open_end(uri, give_up, /*is_destination=*/false);
                   }),
      destination_link_("destination", settings.destination.uris, settings.reconnect_delay,
                        [this](const Url& uri, const std::atomic<bool>& give_up) {
                          return open_end(uri, give_up, /*is_destination=*/true);
                        }) {}

AmqpClient Transfer::open_end(const Url& uri, const std::atomic<bool>& give_up,
                              bool is_destination) const {
  const ShovelRights rights(definition_, *users_.get());
  const std::string fixed_queue =
      is_destination && keeps_routing(settings_) ? settings_.destination.queue.value_or("") : "";
  AmqpClient client =
      connect_shovel_end(loops_, definition_.name, uri, rights, give_up, fixed_queue);
  client.stream().set_timeout({.give_up = &give_up});
  if (is_destination) prepare_destination(client, settings_.destination);
  client.stream().set_timeout({.give_up = &loops_.ended()});
  return client;
}

bool Transfer::step(std::atomic<bool>& rights_changed) {
  check_rights(rights_changed);
  if (!not_allowed_.empty()) return false;
  destination_link_.connect();
  if (!destination_link_.problem().empty()) source_.note_late_start();
  // With nothing to publish, a connection is all the evidence there is that the destination works.
  if (destination_link_.client() != nullptr && outbox_.size() == 0)
    destination_link_.clear_problem();
  bool busy = read_destination();
  busy |= read_source();
  // What has just been delivered may have been published after a permission was withdrawn.
  check_rights(rights_changed);
  write_destination();
  const AmqpClient* destination = destination_link_.client();
  progress_.pending = outbox_.size();
  progress_.blocked = destination != nullptr && destination->blocked();
  if (const Time now = std::chrono::steady_clock::now(); now >= save_at_) {
    source_.save();
    save_at_ = now + std::chrono::seconds(1);
  }
  return busy;
}

void Transfer::wait() {
  const bool connecting = source_link_.is_connecting() || destination_link_.is_connecting();
  ClientStream::wait({source_link_.stream(), destination_link_.stream()},
                     std::chrono::milliseconds(connecting ? 20 : 250));
}

void Transfer::check_rights(std::atomic<bool>& rights_changed) {
  const Time now = std::chrono::steady_clock::now();
  const bool changed = rights_changed && rights_changed.exchange(false);
  // The auth service announces no changes, and is not asked again for each change of this broker.
  if (now < check_rights_at_ && (!changed || asks_auth_service_)) return;
  const ShovelRights rights(definition_, *users_.get());
  asks_auth_service_ = rights.asks_auth_service();
  try {
    std::string granted = rights.check(settings_);
    if (granted != granted_) close();
    granted_ = std::move(granted);
    not_allowed_.clear();
  } catch (const ShovelNotAllowed& refusal) {
    close();
    not_allowed_ = refusal.what();
  }
  check_rights_at_ =
      std::chrono::steady_clock::now() + std::chrono::seconds(asks_auth_service_ ? 10 : 1);
}

bool Transfer::read_destination() {
  AmqpClient* client = destination_link_.client();
  if (client == nullptr) return false;
  try {
    const bool came = client->exchange(/*reads=*/true);
    while (const auto event = client->next()) {
      outbox_.take_outcome(*event);
      destination_link_.note_working();
    }
    if (outbox_.needs_queue()) fail_destination("the queue was deleted");
    return came;
  } catch (const std::exception& error) {
    fail_destination(error.what());
    return false;
  }
}

void Transfer::write_destination() {
  AmqpClient* client = destination_link_.client();
  if (client == nullptr) return;
  try {
    outbox_.publish(*client, settings_.add_forward_headers ? stamp() : "");
  } catch (const std::exception& error) {
    fail_destination(error.what());
  }
}

void Transfer::fail_destination(const std::string& why) {
  destination_link_.fail(why);
  outbox_.forget_destination();
}

bool Transfer::read_source() {
  const bool is_new = source_link_.connect();
  AmqpClient* client = source_link_.client();
  if (client == nullptr) return false;
  const Url& uri = source_link_.uri();
  try {
    if (is_new) {
      source_.prepare(*client, [&] {
        return uri.host.empty() && is_local_plain_queue(loops_, config::vhost_of(uri),
                                                        settings_.source.queue.value_or(""));
      });
    }
    if (draining_) {
      source_.cancel(*client);
    } else if (!source_.is_subscribed() && outbox_.size() == 0 &&
               destination_link_.client() != nullptr) {
      source_.subscribe(*client);
      source_link_.clear_problem();
    }
    source_.flush(*client);
    // What was read before comes first, so that the input buffer does not grow.
    take_deliveries(*client);
    const bool came = client->exchange(wants_more());
    take_deliveries(*client);
    return came;
  } catch (const std::exception& error) {
    // The source may count this as a failed delivery and drop the messages, so the copies stay.
    if (source_.redelivers_for_free(uri.host.empty())) outbox_.clear();
    outbox_.forget_delivery_tags();
    source_.forget_connection();
    source_link_.fail(error.what());
    return false;
  }
}

void Transfer::take_deliveries(AmqpClient& client) {
  while (wants_more()) {
    auto event = client.next();
    if (!event) return;
    if (auto message = source_.take(client, std::move(*event))) outbox_.add(std::move(*message));
  }
}

bool Transfer::wants_more() const {
  if (!source_.is_subscribed()) return true;
  const std::int64_t remaining = progress_.remaining;
  return outbox_.has_room() && (remaining < 0 || std::cmp_greater(remaining, outbox_.size()));
}

void Transfer::close() {
  // An orderly end makes no duplicates, unless the destination hangs.
  const Time until = std::chrono::steady_clock::now() + std::chrono::seconds(2);
  while (outbox_.awaits_outcomes() && std::chrono::steady_clock::now() < until) {
    if (!read_destination()) ClientStream::wait({destination_link_.stream()});
  }
  source_.save();
  if (AmqpClient* client = source_link_.client()) source_.flush(*client);
  source_link_.close(std::chrono::seconds(5));
  destination_link_.close();
  source_.forget_connection();
  outbox_.clear();
  outbox_.forget_destination();
  progress_.pending = 0;
  progress_.blocked = false;
}

Transfer::Condition Transfer::condition() {
  if (!not_allowed_.empty()) return {"terminated", not_allowed_};
  const std::string& at_source = source_link_.problem();
  const std::string& at_destination = destination_link_.problem();
  const bool source_is_down = source_link_.client() == nullptr && !at_source.empty();
  if (!at_destination.empty())
    return {"terminated", source_is_down ? at_source + "; " + at_destination : at_destination};
  std::string obstacle = outbox_.obstacle();
  if (progress_.blocked) obstacle = "the destination blocks publishers; check its alarms";
  if (!obstacle.empty() && !source_is_down) return {"blocked", std::move(obstacle)};
  if (!at_source.empty()) return {"terminated", at_source};
  const bool runs = source_.is_subscribed() && destination_link_.client() != nullptr;
  return {runs ? "running" : "starting"};
}

std::string Transfer::stamp() const {
  protocol::FieldTableBuilder table;
  table.string("shovelled-by", "leveret")
      .string("shovel-type", "dynamic")
      .string("shovel-name", definition_.name)
      .string("shovel-vhost", definition_.vhost)
      .string("src-uri", source_uri().shown())
      .string("dest-uri", destination_uri().shown());
  if (settings_.source.queue) table.string("src-queue", *settings_.source.queue);
  if (settings_.destination.queue) table.string("dest-queue", *settings_.destination.queue);
  return table.take();
}

}  // namespace leveret::server
