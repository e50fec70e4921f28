#include "server/shovels/shovel.h"

#include <chrono>
#include <spdlog/spdlog.h>
#include <utility>

#include "protocol/base/thread.h"
#include "server/client/inner_stream.h"
#include "server/process/log_area.h"

namespace leveret::server {

Shovel::Shovel(Loops& loops, const config::ParameterDefinition& definition,
               std::function<void()> on_done)
    : loops_(loops),
      definition_(definition),
      settings_(config::read_shovel(definition)),
      on_done_(std::move(on_done)) {
  progress_.remaining = settings_.delete_after;
  own_status_.source_uri = settings_.source.uris.front().shown();
  own_status_.destination_uri = settings_.destination.uris.front().shown();
  become("starting", "");
  thread_ = start_thread("shovel", [this] {
    run();
    ended_ = true;
  });
}

Shovel::~Shovel() {
  stop();
  thread_.join();
}

void Shovel::become(const char* state, const std::string& reason) {
  // A broker that is away for a night fills no log.
  if (!reason.empty() && reason == own_status_.reason) return;
  const bool failed = !reason.empty() && progress_.remaining != 0;
  log_of(LogArea::kShovel)
      .log(failed ? spdlog::level::warn : spdlog::level::info, "shovel '{}' in vhost '{}': {}",
           definition_.name, definition_.vhost, reason.empty() ? state : reason);
  own_status_.state = state;
  own_status_.reason = reason;
  own_status_.since_ms = loops_.control().wall_ms();
  status_.set(own_status_);
}

void Shovel::run() {
  while (!stop_) {
    try {
      transfer();
      if (stop_) return;
      become("terminated", "all messages are moved");
      return on_done_();
    } catch (const std::exception& error) {
      if (!stop_) become("terminated", error.what());
    }
    progress_.pending = 0;
    if (settings_.reconnect_delay_s == 0) return;
    for (std::int64_t tenths = 10 * settings_.reconnect_delay_s; tenths > 0 && !stop_; --tenths) {
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
  }
}

void Shovel::transfer() {
  AmqpClient destination = connect(settings_.destination, &own_status_.destination_uri);
  AmqpClient source = connect(settings_.source, &own_status_.source_uri);
  protocol::FieldTableBuilder stamp;
  stamp.string("shovelled-by", "leveret")
      .string("shovel-type", "dynamic")
      .string("shovel-name", definition_.name)
      .string("shovel-vhost", definition_.vhost)
      .string("src-uri", own_status_.source_uri)
      .string("dest-uri", own_status_.destination_uri);
  if (settings_.source.queue) stamp.string("src-queue", *settings_.source.queue);
  if (settings_.destination.queue) stamp.string("dest-queue", *settings_.destination.queue);
  Transfer transfer(settings_, source, destination, stamp.take(), progress_);
  become("running", "");
  transfer.run(stop_);
}

AmqpClient Shovel::connect(const config::ShovelSettings::End& end, std::string* shown) {
  std::string problem;
  for (const config::Url& uri : end.uris) {
    try {
      *shown = uri.shown();
      return connect(uri);
    } catch (const std::runtime_error& error) {
      problem = *shown + ": " + error.what();
    }
  }
  throw std::runtime_error(problem);
}

AmqpClient Shovel::connect(const config::Url& uri) {
  const Patience patience{.give_up = &loops_.ended()};
  AmqpClient::Greeting greeting{config::vhost_of(uri), "Shovel " + definition_.name};
  if (uri.host.empty()) {
    return {open_inner_stream(loops_, uri.user ? Identity{*uri.user} : Identity::local("shovel"),
                              SessionKind::kShovel, "shovel", patience),
            greeting};
  }
  const auto option = [&uri](const char* key) { return config::value_or(uri.query, key); };
  greeting.heartbeat_s = config::whole_number<std::uint16_t>(option("heartbeat")).value_or(10);
  if (option("auth_mechanism") == "external") {
    greeting.mechanism = "EXTERNAL";
  } else {
    greeting.response =
        '\0' + uri.user.value_or("guest") + '\0' + (uri.user ? uri.password : "guest");
  }
  std::shared_ptr<const TlsContext> tls;
  if (uri.scheme == "amqps") {
    tls = std::make_shared<TlsContext>(
        TlsClientSettings{option("cacertfile"),
                          {option("certfile"), option("keyfile"), option("password")},
                          option("verify") != "verify_none"});
  }
  const std::uint16_t usual = tls ? 5671 : 5672;
  return {ClientStream(uri.host, uri.port == 0 ? usual : uri.port, tls, patience), greeting};
}

}  // namespace leveret::server
