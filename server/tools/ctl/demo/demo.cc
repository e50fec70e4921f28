#include <algorithm>
#include <chrono>
#include <cstdio>
#include <fmt/format.h>
#include <memory>
#include <optional>
#include <thread>

#include "config/yaml/yaml_scalar.h"
#include "protocol/base/url.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/demo/client.h"
#include "server/tools/ctl/demo/sandbox.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl::demo {
namespace {

using DemoClock = std::chrono::steady_clock;

std::chrono::milliseconds demo_duration(const Invocation& call) {
  constexpr std::chrono::milliseconds kUnlimited = std::chrono::years(100);
  if (!call.has("duration")) return kUnlimited;
  const auto ms = config::parse_duration_ms(call.option("duration"), /*bare_unit_ms=*/1000);
  if (!ms || *ms < 0) throw Failure(EX_USAGE, "--duration must be a time, such as 90s or 10m.");
  return std::min(std::chrono::milliseconds(*ms), kUnlimited);
}

// The address of the broker's first listener with this protocol, as this host reaches it.
std::optional<Url> listener_url(const Invocation& call, const JsonFields& overview,
                                std::string_view protocol_name, std::string_view scheme) {
  for (const JsonFields& listener : overview.objects("listeners")) {
    if (listener.text("protocol") != protocol_name) continue;
    Url url;
    url.scheme = scheme;
    url.host = call.has("url") ? parse_url(call.option("url"))->host : listener.text("ip_address");
    if (url.host == "0.0.0.0" || url.host == "::") url.host = "localhost";
    url.port = static_cast<std::uint16_t>(listener.count_or("port", 0, UINT16_MAX));
    return url;
  }
  return std::nullopt;
}

Url demo_amqp_url(const Invocation& call, const JsonFields& overview) {
  if (call.has("amqp-url")) {
    std::optional<Url> url = parse_url(call.option("amqp-url"));
    if (!url || (url->scheme != "amqp" && url->scheme != "amqps") || url->user ||
        url->path.size() > 1 || !url->query.empty())
      throw Failure(EX_USAGE, "--amqp-url must be amqp://HOST:PORT or amqps://HOST:PORT.");
    if (url->port == 0) url->port = url->scheme == "amqp" ? 5672 : 5671;
    return *url;
  }
  const std::optional<Url> plain = listener_url(call, overview, "amqp", "amqp");
  const std::optional<Url> secure = listener_url(call, overview, "amqp/ssl", "amqps");
  if (secure && (!plain || call.option("url").starts_with("https"))) return *secure;
  if (!plain) throw Failure(EX_UNAVAILABLE, "The broker has no AMQP listener for the demo to use.");
  return *plain;
}

std::optional<Url> demo_ui_url(const Invocation& call, const JsonFields& overview) {
  if (call.has("url")) return parse_url(call.option("url"));
  const std::optional<Url> plain = listener_url(call, overview, "http", "http");
  return plain ? plain : listener_url(call, overview, "https", "https");
}

ShopClient::Connect connector(const Invocation& call, const Sandbox& sandbox, const Url& url) {
  std::shared_ptr<const server::TlsContext> tls;
  if (url.scheme == "amqps") {
    tls = std::make_shared<server::TlsContext>(server::TlsClientSettings{
        call.option("ca"), {call.option("cert"), call.option("key"), ""}, !call.has("insecure")});
  }
  return [&sandbox, url, tls, timeout = call.timeout()](std::string_view name) {
    server::AmqpClient::Greeting greeting{sandbox.vhost, std::string(name)};
    greeting.response = '\0' + sandbox.user + '\0' + sandbox.password;
    greeting.heartbeat_s = 30;
    return server::AmqpClient(server::ClientStream(url.host, url.port, tls, {timeout}), greeting);
  };
}

void print_directions(const Sandbox& sandbox, const std::optional<Url>& ui) {
  print_out("The demo shop is running in the vhost '{}'.\n\n", sandbox.vhost);
  if (ui) {
    const std::string root = ui->shown() + (ui->path.ends_with('/') ? "#/" : "/#/");
    const std::string vhost = percent_encode(sandbox.vhost);
    print_out("  Overview  {}?in={}\n", root, vhost);
    print_out("  Map       {}map?in={}\n", root, vhost);
    print_out("  Rules     {}exchange?vhost={}&name=risk\n\n", root, vhost);
  }
  print_out("{}\nPress Ctrl+C to end the demo and delete the vhost.\n", shop_tour());
  std::fflush(stdout);
}

class Demo {
 public:
  explicit Demo(const Invocation& call) : call_(call), sandbox_(call) {}

  void run() {
    const std::chrono::milliseconds duration = demo_duration(call_);
    sandbox_.check_available();
    const JsonFields overview = call_.get("overview?columns=listeners");
    const Url amqp = demo_amqp_url(call_, overview);
    connect_ = connector(call_, sandbox_, amqp);
    catch_interruptions();
    if (sandbox_.remove()) call_.announce("Deleted what an earlier demo had left behind.");
    if (duration.count() == 0) return;
    try {
      sandbox_.create();
      open_clients(amqp);
      step();
      if (call_.is_verbose()) print_directions(sandbox_, demo_ui_url(call_, overview));
      const DemoClock::time_point end = DemoClock::now() + duration;
      while (!is_interrupted() && DemoClock::now() < end) step();
    } catch (const std::exception& error) {
      clean_up(fmt::format("{}\n", error.what()));
      throw;
    }
    clean_up("");
    if (call_.is_verbose())
      print_out("Deleted the vhost '{}' and the user '{}'.\n", sandbox_.vhost, sandbox_.user);
  }

 private:
  void open_clients(const Url& amqp) {
    try {
      for (ShopClient& client : clients_) client.open(connect_);
    } catch (const std::runtime_error& error) {
      throw Failure(EX_UNAVAILABLE,
                    fmt::format("The demo's clients cannot connect to {}: {}. If the broker has "
                                "another AMQP address, give it with --amqp-url.",
                                amqp.shown(), error.what()));
    }
  }

  void step() {
    for (ShopClient& client : clients_) client.step(connect_, DemoClock::now());
    if (std::none_of(clients_.begin(), clients_.end(), std::mem_fn(&ShopClient::is_connected))) {
      throw Failure(EX_UNAVAILABLE,
                    fmt::format("The demo has lost all connections: {}.", clients_[0].error()));
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(40));
  }

  // `cause`: the error that has ended the demo, which a failure here must not hide.
  void clean_up(const std::string& cause) {
    for (ShopClient& client : clients_) client.close();
    try {
      sandbox_.remove();
    } catch (const Failure& failure) {
      throw Failure(failure.code,
                    fmt::format("{}The vhost '{}' could not be deleted: {}\nTo delete it later, "
                                "run the command again with --duration 0.",
                                cause, sandbox_.vhost, failure.what()));
    }
  }

  const Invocation& call_;
  const Sandbox sandbox_;
  ShopClient::Connect connect_;
  std::vector<ShopClient> clients_ = ShopClient::all();
};

}  // namespace
}  // namespace leveret::ctl::demo

namespace leveret::ctl {

void run_demo(const Invocation& call) {
  demo::Demo(call).run();
}

}  // namespace leveret::ctl
