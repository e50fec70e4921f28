#include <gtest/gtest.h>
#include <map>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>
#include <tuple>

#include "retained_rig.h"
#include "server/core/retained/topic_scan.h"

namespace leveret::server::retained::retained_model_test {
namespace {

std::vector<std::string> levels_of(const std::string& text) {
  std::vector<std::string> levels(1);
  for (const char c : text) {
    if (c == '/') {
      levels.emplace_back();
    } else {
      levels.back() += c;
    }
  }
  return levels;
}

bool naive_match(const std::string& filter, const std::string& topic) {
  if (topic[0] == '$' && (filter[0] == '#' || filter[0] == '+')) return false;
  const auto wanted = levels_of(filter);
  const auto given = levels_of(topic);
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    if (wanted[i] == "#") return true;
    if (i == given.size() || (wanted[i] != "+" && wanted[i] != given[i])) return false;
  }
  return wanted.size() == given.size();
}

int below(int end) {
  return *rc::gen::resize(100, rc::gen::inRange(0, end));
}

// The levels sort before and after the slash, and one is not ASCII.
std::string any_topic(bool with_wildcards) {
  const std::vector<std::string> levels{"a", "a", "a-b", "a0", "", "$s", "\xc3\xa9", "+", "+", "+"};
  std::string text;
  for (int left = 1 + below(3); left > 0; --left) {
    text += levels[static_cast<std::size_t>(below(with_wildcards ? 10 : 7))];
    if (left > 1) text += '/';
  }
  if (with_wildcards && below(3) == 0) return below(4) == 0 ? "#" : text + "/#";
  return text.empty() ? "a" : text;
}

RC_GTEST_PROP(RetainedTopicScan, VisitsExactlyTheTopicsThatMatch, ()) {
  std::set<std::string> topics;
  for (int i = 0; i < 40; ++i) topics.insert(any_topic(false));
  const std::string filter = any_topic(true);
  std::vector<std::string> expected, found;
  for (const std::string& topic : topics) {
    if (naive_match(filter, topic)) expected.push_back(topic);
  }
  for (auto at = topics.begin(); at != topics.end();) {
    const ScanStep step = scan_step(filter, *at);
    if (step.kind == ScanStep::Kind::kEnd) break;
    if (step.kind == ScanStep::Kind::kMatch) {
      found.push_back(*at++);
    } else {
      RC_ASSERT(step.seek_to > *at);
      at = topics.lower_bound(step.seek_to);
    }
  }
  RC_ASSERT(found == expected);
}

struct RetainedModel {
  struct Entry {
    std::string body;
    int qos = 0;
    std::int64_t expires_at = 0;  // 0: never
  };
  using Topics = std::map<std::string, Entry>;

  static RetainedAmount amount_of(const Topics& topics) {
    RetainedAmount amount{topics.size(), 0};
    for (const auto& [topic, entry] : topics) amount.bytes += topic.size() + 2 + entry.body.size();
    return amount;
  }

  RetainResult put(const std::string& vhost, const std::string& topic, const Entry& entry) {
    if (!vhosts.contains(vhost)) return RetainResult::kFailed;
    Topics changed = vhosts[vhost];
    changed[topic] = entry;
    if (entry.body.empty()) changed.erase(topic);
    const RetainedAmount amount = amount_of(changed);
    if (amount.messages > limits.messages || amount.bytes > limits.bytes)
      return RetainResult::kLimit;
    vhosts[vhost] = changed;
    return RetainResult::kStored;
  }

  void expire(std::int64_t now) {
    for (auto& [name, topics] : vhosts) {
      std::erase_if(topics, [now](const auto& it) {
        return it.second.expires_at != 0 && it.second.expires_at <= now;
      });
    }
  }

  RetainedAmount limits;
  std::map<std::string, Topics> vhosts{{"a", {}}, {"b", {}}};
};

void compare_search(const StoreRig& rig, RetainedModel& model, const std::string& vhost,
                    const std::string& filter) {
  using Row = std::tuple<std::string, std::string, int, std::int64_t>;
  std::vector<Row> expected, found;
  if (model.vhosts.contains(vhost)) {
    for (const auto& [topic, it] : model.vhosts[vhost]) {
      const std::int64_t remaining = it.expires_at == 0 ? -1 : it.expires_at - rig.clock.now;
      if (naive_match(filter, topic)) expected.emplace_back(topic, it.body, it.qos, remaining);
    }
  }
  RC_ASSERT(expected.empty() || !rig.store->is_empty(vhost));
  const RetainedAmount batch_max{1 + static_cast<std::uint64_t>(below(4)), 30};
  for (const RetainedMessage& it : rig.all({vhost, filter, "", batch_max}))
    found.emplace_back(it.topic, it.message->body(), it.qos, it.remaining_ms);
  RC_ASSERT(found == expected);
}

void put_in_both(const StoreRig& rig, RetainedModel& model, const std::string& vhost) {
  const std::string topic = any_topic(false);
  const std::int64_t expiration_ms = below(3) == 0 ? 500 * (1 + below(4)) : -1;
  const RetainedModel::Entry entry{
      std::string(static_cast<std::size_t>(below(6) * 4), static_cast<char>('a' + below(26))),
      below(3), expiration_ms < 0 ? 0 : rig.clock.now + expiration_ms};
  const RetainResult expected = model.put(vhost, topic, entry);
  const auto qos = static_cast<std::uint8_t>(entry.qos);
  if (qos == 0) return rig.store->put(vhost, topic, message_of(entry.body, expiration_ms), 0, {});
  RC_ASSERT(rig.put(vhost, topic, entry.body, expiration_ms, qos) == expected);
}

RC_GTEST_PROP(RetainedStoreModel, BehavesLikeAMapAcrossRestartsExpiryAndDeletedVhosts, ()) {
  StoreRig rig;
  RetainedModel model{{3 + static_cast<std::uint64_t>(below(10)), 150}};
  rig.store->set_limits(model.limits);
  for (int steps = *rc::gen::inRange(1, 40); steps > 0; --steps) {
    const std::string vhost = below(4) == 0 ? "b" : "a";
    const int choice = below(20);
    if (choice < 12) {
      put_in_both(rig, model, vhost);
    } else if (choice < 16) {
      compare_search(rig, model, vhost, any_topic(true));
    } else if (choice < 18) {
      // A change that still waits would be compared with the limits at the later time.
      rig.flush();
      model.expire(rig.clock.now += 500);
    } else if (choice < 19) {
      rig.restart();
      rig.store->set_limits(model.limits);
    } else {
      if (rig.vhosts.erase(vhost) == 0) rig.vhosts.insert(vhost);
      if (model.vhosts.erase(vhost) == 0) model.vhosts[vhost];
      rig.store->set_vhosts(rig.vhosts);
    }
  }
  for (const char* vhost : {"a", "b"}) compare_search(rig, model, vhost, "#");
}

}  // namespace
}  // namespace leveret::server::retained::retained_model_test
