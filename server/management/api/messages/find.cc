#include <array>
#include <cstdint>
#include <fmt/format.h>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/rule/warnings.h"
#include "protocol/base/url.h"
#include "protocol/base/words.h"
#include "server/core/queues/inspection/browser.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/messages/browsing.h"
#include "server/management/api/messages/message_rule.h"
#include "server/runtime/loop/call.h"

// Searches all queues of a vhost by a rule. One request is one short step, and its response says
// where the next one begins. So the broker keeps no state, and the client can stop at any time.

namespace leveret::server {
namespace {

// Queues are searched in the order of their names.
struct FindCursor {
  static FindCursor parse(std::string_view text) {
    const auto invalid = [] {
      return std::invalid_argument("cursor must be the value from the previous response");
    };
    const auto [encoded_name, place] = split_at(text, '/');
    const auto name = percent_decode(encoded_name);
    if (!name) throw invalid();
    if (place.empty()) return {*name};
    const auto words = split_words(place, "/");
    std::array<std::uint64_t, 4> numbers{};
    if (words.size() != numbers.size()) throw invalid();
    for (std::size_t i = 0; i < numbers.size(); ++i) {
      numbers[i] = whole_number<std::uint64_t>(words[i]).value_or(UINT64_MAX);
      if (numbers[i] > INT64_MAX) throw invalid();
    }
    return {*name, QueueBrowser::Bookmark{numbers[0] != 0, numbers[1], numbers[2], numbers[3]}};
  }

  std::string text() const {
    if (!bookmark) return percent_encode(queue);
    return fmt::format("{}/{:d}/{}/{}/{}", percent_encode(queue), bookmark->in_held,
                       bookmark->levels_done, bookmark->after, bookmark->end);
  }

  std::string queue;
  std::optional<QueueBrowser::Bookmark> bookmark = {};  // empty: at the head of the queue
};

const char* state_of_queued(const ListedQueue& queue) {
  if (queue.settings.holds_discards) return "discarded";
  if (queue.settings.delays) return "delayed";
  return queue.settings.type == config::QueueType::kStream ? "stream" : "ready";
}

class FindStep {
 public:
  explicit FindStep(Call& call) : call_(call) {
    refuse_extra_keys(json_, {"rule", "cursor", "count", "encoding", "truncate"});
    if (count_max_ == 0) throw std::invalid_argument("count must be above 0");
  }

  HttpResponse run() {
    const std::optional<FindCursor> next =
        search_queues(FindCursor::parse(json_.text_or("cursor")));
    return call_.object([&](JsonWriter& out) {
      out.array("messages", [&] {
        for (const std::string& match : matches_) out.value(JsonWriter::Raw{match});
      });
      out.field("searched", searched_).field("queues_searched", queues_searched_);
      out.objects("skipped", skipped_, [&](const Skipped& it) {
        out.field("queue", it.queue).field("reason", it.reason);
      });
      out.field("warnings", config::rule::warnings(json_.text("rule")));
      if (next) out.field("cursor", next->text()).field("next_queue", next->queue);
    });
  }

 private:
  struct Skipped {
    std::string queue, reason;
  };

  // The search functions return where the next step begins, or nothing if they have finished.
  std::optional<FindCursor> search_queues(const FindCursor& from) {
    ListCursor list;
    list.next = ObjectName{call_["vhost"], from.queue};
    std::vector<ListedQueue> queues;
    call_on(call_.node.loops.control(), [&](Loop& loop) {
      queues = list_queues(loop.part<Control>(), {call_["vhost"]}, &list);
    });
    for (const ListedQueue& queue : queues) {
      const std::string& name = queue.definition.name;
      if (&queue != queues.data() && is_over()) return FindCursor{name};
      if (!may_browse(call_, queue)) {
        skipped_.push_back({name, "no read permission"});
      } else if (queue.exclusive_owner != ConnectionId()) {
        skipped_.push_back({name, "exclusive to a connection"});
      } else if (const auto bookmark = search_queue(queue, from)) {
        return FindCursor{name, bookmark};
      }
    }
    if (list.next) return FindCursor{list.next->name};
    return std::nullopt;
  }

  std::optional<QueueBrowser::Bookmark> search_queue(const ListedQueue& queue,
                                                     const FindCursor& from) try {
    QueueBrowser browser(call_.node.loops, queue.id);
    if (from.bookmark && from.queue == queue.definition.name) browser.continue_at(*from.bookmark);
    for (auto batch = browser.next(); !batch.empty(); batch = browser.next()) {
      for (const queue::Entry& entry : batch) {
        examine(queue, entry, state_of_queued(queue));
        if (is_over()) return browser.bookmark_after(entry);
      }
    }
    // These come last, so that a message that is delivered during the search is still found.
    for (auto batch = browser.next_held(); !batch.empty(); batch = browser.next_held()) {
      for (const auto& held : batch) {
        examine(queue, held.entry, held.is_dead ? "dead_letter" : "unacked");
        if (is_over()) return browser.bookmark_after(held.entry);
      }
    }
    ++queues_searched_;
    return std::nullopt;
  } catch (const std::runtime_error& error) {
    // The failure of one queue does not end the search, but a shutdown does.
    call_.check_time();
    skipped_.push_back({queue.definition.name, error.what()});
    return std::nullopt;
  }

  void examine(const ListedQueue& queue, const queue::Entry& entry, const char* state) {
    const std::string& name = queue.definition.name;
    const std::uint64_t undecided = rule_.undecided();
    if (searched_++ == 0) began_at_ = call_.node.clock().now_ms();
    if (rule_.matches(*entry.message)) {
      matches_.push_back(json_object([&](JsonWriter& out) {
        out.field("queue", name).field("state", state);
        write_browsed(out, call_, queue, entry, format_);
      }));
      bytes_ += matches_.back().size();
    } else if (rule_.undecided() > undecided &&
               (skipped_.empty() || skipped_.back().queue != name)) {
      skipped_.push_back({name, "some messages are too large for this rule"});
    }
  }

  bool is_over() const {
    constexpr MonotonicMs kStepMs = 250;
    return matches_.size() >= count_max_ || bytes_ >= bytes_max_ ||
           call_.node.clock().now_ms() - began_at_ >= kStepMs;
  }

  Call& call_;
  const JsonFields& json_ = call_.body();
  const PayloadFormat format_{json_};
  const std::uint64_t count_max_ = json_.count_or("count", 100, 1000);
  const std::size_t bytes_max_ = messages_bytes_max();
  // The first message restarts this time. Otherwise a slow disk would end each step right there.
  MonotonicMs began_at_ = call_.started_at;
  MessageRule rule_{json_.text("rule")};
  std::vector<std::string> matches_;  // as JSON
  std::size_t bytes_ = 0;             // of matches_
  std::vector<Skipped> skipped_;
  std::uint64_t searched_ = 0;
  std::uint64_t queues_searched_ = 0;
};

HttpResponse take_find_step(Call& call) {
  return FindStep(call).run();
}

}  // namespace

Endpoints find_message_endpoints() {
  return {read_only({"POST", "find/:vhost", Role::kManagement, take_find_step})};
}

}  // namespace leveret::server
