#include "server/tools/store_check/check_store_report.h"

#include <algorithm>
#include <array>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "protocol/base/crypto.h"
#include "protocol/utf8.h"

namespace leveret::server {
namespace {

namespace json = boost::json;
using queue::store::Damage;
using queue::store::VerifiedQueue;

struct NamedQueue {
  VerifiedQueue counts;
  const std::pair<std::string, std::string>* name = nullptr;  // null: not defined
};

struct KindOfFile {
  std::string_view name;
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
};

// Includes queues without messages; lists those that the definitions do not know of last.
std::vector<NamedQueue> queues_of(const StoreReport& report) {
  std::map<std::uint64_t, VerifiedQueue> by_id;
  for (const VerifiedQueue& queue : report.store.queues) by_id[queue.id] = queue;
  std::map<std::pair<std::string, std::string>, NamedQueue> by_name;
  for (const auto& [id, name] : report.definitions.queues) {
    VerifiedQueue counts = by_id[id];
    counts.id = id;
    by_name[name] = {counts, &name};
    by_id.erase(id);
  }
  std::vector<NamedQueue> queues;
  for (const auto& [name, queue] : by_name) queues.push_back(queue);
  for (const auto& [id, counts] : by_id) {
    // Of a queue that was deleted only numbers are left.
    if (counts.messages > 0 || counts.missing > 0) queues.push_back({counts, nullptr});
  }
  return queues;
}

std::vector<KindOfFile> kinds_of(const StoreReport& report) {
  constexpr std::array<std::string_view, queue::store::kFileUses> kNames = {
      "journal", "segment", "state", "left-over", "set-aside"};
  std::vector<KindOfFile> kinds;
  for (std::size_t i = 0; i < kNames.size(); ++i) {
    kinds.push_back({kNames[i], report.store.files[i].files, report.store.files[i].bytes});
  }
  kinds.push_back({"definitions", report.definitions.files, report.definitions.bytes});
  if (report.retained.files > 0)
    kinds.push_back({"retained", report.retained.files, report.retained.bytes});
  return kinds;
}

std::vector<Damage> damages_of(const StoreReport& report) {
  std::vector<Damage> all = report.definitions.damages;
  all.insert(all.end(), report.store.damages.begin(), report.store.damages.end());
  all.insert(all.end(), report.retained.damages.begin(), report.retained.damages.end());
  return all;
}

// A damaged name may be any bytes, and both reports are UTF-8: what is not becomes \xNN.
std::string readable(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::size_t size = protocol::utf8_character_size(text);
    out += size > 0 ? std::string(text.substr(0, size)) : "\\x" + encode_hex(text.substr(0, 1));
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return out;
}

std::string quoted(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out.append({'\\', c});
    } else if (byte < 0x20 || byte == 0x7F) {
      out += "\\x" + encode_hex({&c, 1});
    } else {
      out += c;
    }
  }
  return readable(out) + '"';
}

class Line {
 public:
  explicit Line(std::string_view word) : text_(word) {}
  Line& number(std::string_view name, std::uint64_t value) {
    text_.append(" ").append(name).append("=").append(std::to_string(value));
    return *this;
  }
  Line& text(std::string_view name, std::string_view value) {
    text_.append(" ").append(name).append("=").append(quoted(value));
    return *this;
  }
  operator std::string() const { return text_ + "\n"; }

 private:
  std::string text_;
};

std::string damage_line(std::string_view word, const Damage& damage) {
  return Line(word)
      .text("file", damage.file)
      .number("offset", damage.offset)
      .number("bytes", damage.bytes)
      .text("what", damage.what);
}

const char* result_of(const StoreReport& report) {
  if (report.repair && report.repair->changed && report.repair->sound) return "repaired";
  return report.sound() ? "sound" : "damaged";
}

json::array json_damages(const std::vector<Damage>& damages) {
  json::array list;
  for (const Damage& damage : damages) {
    list.push_back(json::object({{"file", damage.file},
                                 {"offset", damage.offset},
                                 {"bytes", damage.bytes},
                                 {"what", readable(damage.what)}}));
  }
  return list;
}

json::array json_retained(const RetainedUsage& usage) {
  json::array list;
  for (const auto& [vhost, amount] : usage) {
    list.push_back(json::object(
        {{"vhost", readable(vhost)}, {"messages", amount.messages}, {"bytes", amount.bytes}}));
  }
  return list;
}

}  // namespace

std::string text_report(const StoreReport& report) {
  std::string text;
  for (const NamedQueue& queue : queues_of(report)) {
    Line line("queue");
    if (queue.name != nullptr) {
      line.text("vhost", queue.name->first).text("name", queue.name->second);
    } else {
      line.number("store-id", queue.counts.id);
    }
    line.number("messages", queue.counts.messages).number("bytes", queue.counts.bytes);
    if (queue.counts.missing > 0) line.number("missing", queue.counts.missing);
    text += line;
  }
  for (const auto& [vhost, amount] : report.retained.usage) {
    text += Line("retained")
                .text("vhost", vhost)
                .number("messages", amount.messages)
                .number("bytes", amount.bytes);
  }
  const std::vector<Damage> damages = damages_of(report);
  for (const Damage& damage : damages) text += damage_line("damage", damage);
  for (const Damage& damage : report.store.harmless) text += damage_line("unfinished", damage);
  for (const KindOfFile& kind : kinds_of(report)) {
    if (kind.files == 0) continue;
    text += Line("files")
                .text("kind", kind.name)
                .number("files", kind.files)
                .number("bytes", kind.bytes);
  }
  text += Line("total")
              .number("messages", report.store.messages())
              .number("bytes", report.store.bytes())
              .number("missing", report.store.missing())
              .number("damages", damages.size());
  if (report.repair) {
    for (const std::string& notice : report.repair->notices) {
      text += Line("notice").text("what", notice);
    }
    for (const std::string& file : report.repair->set_aside) {
      text += Line("set-aside").text("file", file);
    }
    text += Line("repair")
                .text("changed", report.repair->changed ? "yes" : "nothing")
                .number("messages-before", report.repair->messages_before)
                .number("messages-after", report.repair->messages_after);
  }
  return text + "result " + result_of(report) + "\n";
}

std::string json_report(const StoreReport& report) {
  json::array queues;
  for (const NamedQueue& queue : queues_of(report)) {
    json::object one;
    if (queue.name != nullptr) {
      one["vhost"] = readable(queue.name->first);
      one["name"] = readable(queue.name->second);
    }
    one["store_id"] = queue.counts.id;
    one["messages"] = queue.counts.messages;
    one["bytes"] = queue.counts.bytes;
    one["missing"] = queue.counts.missing;
    queues.push_back(std::move(one));
  }
  json::object files;
  for (const KindOfFile& kind : kinds_of(report)) {
    files[kind.name] = json::object({{"files", kind.files}, {"bytes", kind.bytes}});
  }
  json::object all;
  all["result"] = result_of(report);
  all["messages"] = report.store.messages();
  all["bytes"] = report.store.bytes();
  all["missing"] = report.store.missing();
  all["queues"] = std::move(queues);
  if (report.retained.files > 0) all["retained"] = json_retained(report.retained.usage);
  all["damages"] = json_damages(damages_of(report));
  all["unfinished"] = json_damages(report.store.harmless);
  all["files"] = std::move(files);
  if (report.repair) {
    json::array notices;
    for (const std::string& notice : report.repair->notices) notices.emplace_back(readable(notice));
    json::array set_aside;
    for (const std::string& file : report.repair->set_aside) set_aside.emplace_back(file);
    all["repair"] = json::object({{"changed", report.repair->changed},
                                  {"messages_before", report.repair->messages_before},
                                  {"messages_after", report.repair->messages_after},
                                  {"notices", std::move(notices)},
                                  {"set_aside", std::move(set_aside)}});
  }
  return json::serialize(all) + "\n";
}

}  // namespace leveret::server
