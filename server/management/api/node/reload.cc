#include "server/management/api/node/reload.h"

#include <array>
#include <stdexcept>

#include "config/model/setting_table.h"
#include "server/core/queues/inspection/browser.h"
#include "server/management/api/endpoints.h"
#include "server/management/ui/texts.h"

namespace leveret::server {
namespace {

ReloadRequest read_reload_request(const HttpRequest& request) {
  // A misspelt or misplaced dry_run must not apply the file.
  if (!request.query.empty()) throw std::invalid_argument("send the options in a JSON body");
  const JsonFields body = JsonFields::parse(request.body);
  for (const auto& entry : body.all()) {
    if (!has_word(std::array{"dry_run", "allow_loss", "text", "name"}, entry.name))
      throw std::invalid_argument("unknown key '" + std::string(entry.name) +
                                  "'; expected dry_run, allow_loss, text or name");
  }
  ReloadRequest wanted;
  if (!body.flag("dry_run")) wanted.mode = ReloadRequest::Mode::kApply;
  wanted.allows_loss = body.flag("allow_loss");
  if (body.has("text")) wanted.text = body.text("text");
  wanted.text_name = body.text_or("name");
  if (wanted.text && !body.flag("dry_run")) throw std::invalid_argument("text needs dry_run");
  return wanted;
}

}  // namespace

void write_reload_report(JsonWriter& out, const ReloadReport& report) {
  out.field("node", report.node)
      .field("file", report.file)
      .field("result", report.result)
      .field("lost", report.lost)
      .field("endangers_messages", report.endangers_messages);
  out.objects("plan", report.items, [&](const ReloadReport::Item& item) {
    out.field("action", item.action).field("text", item.text);
  });
}

std::vector<std::string> describe_holds(const BrokerContext& node, std::string_view kind,
                                        const std::string& vhost, const std::string& name) {
  std::vector<std::string> sentences;
  const auto held = node.held_changes.get();
  for (const HeldChange& it : *held) {
    if (it.kind != kind || it.vhost != vhost || it.name != name) continue;
    const bool is_of_object = it.object == describe_definition(kind, vhost, name);
    sentences.push_back(
        format_text("why.change_held", {{"reason", is_of_object ? it.reason : it.text()}}));
  }
  return sentences;
}

std::vector<std::string> describe_holds(const BrokerContext& node, const QueueRow& queue) {
  std::vector<std::string> sentences = describe_holds(node, "queue", queue.vhost(), queue.name());
  const config::QueueSettings& settings = queue.listed.settings;
  if (settings.holds_discards) {
    for (std::string& it : describe_holds(node, "node", "", "")) sentences.push_back(std::move(it));
  }
  if (settings.earlier_ttls.empty() || queue.state.depth.ready == 0) return sentences;
  const MonotonicMs oldest = oldest_published_at(node.loops, queue.listed.id);
  for (const config::EarlierTtl& it : settings.earlier_ttls) {
    if (oldest > it.published_until_ms) continue;
    const bool has_ttl = it.ttl_ms != INT64_MAX;
    sentences.push_back(
        format_text(has_ttl ? "why.earlier_ttl" : "why.earlier_no_ttl",
                    {{"time", duration_text(node.clock().now_ms() - it.published_until_ms)},
                     {"ttl", config::duration_with_unit(it.ttl_ms)}}));
  }
  return sentences;
}

void write_holds(JsonWriter& out, const std::vector<std::string>& sentences) {
  if (!sentences.empty())
    out.objects("held", sentences, [&out](const std::string& it) { out.field("text", it); });
}

HttpResponse answer_reload(Reloads& reloads, const HttpRequest& request, bool is_local) {
  ReloadRequest wanted;
  try {
    wanted = read_reload_request(request);
  } catch (const std::invalid_argument& error) {
    return error_response({400, "bad_request", error.what()});
  }
  if (wanted.text && !is_local) {
    return error_response(
        {403, "forbidden",
         "A configuration can refer to the broker's files and variables, so another file can be "
         "previewed only on the broker's host, without --url."});
  }
  wanted.is_local = is_local;
  const std::vector<ReloadReport> reports = reloads.reload(wanted);
  const bool has_failed = std::ranges::any_of(reports, [](const ReloadReport& it) {
    return it.is_refused() || it.result == "unreachable";
  });
  return HttpResponse(has_failed ? 409 : 200, json_object([&](JsonWriter& out) {
                        out.objects("nodes", reports,
                                    [&](const auto& it) { write_reload_report(out, it); });
                      }));
}

}  // namespace leveret::server
