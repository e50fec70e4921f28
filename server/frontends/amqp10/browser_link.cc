#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "config/model/stream_arguments.h"
#include "server/core/clients/queue_inspection.h"
#include "server/frontends/amqp10/link_kinds.h"
#include "server/frontends/amqp10/message_encoding.h"
#include "server/frontends/amqp10/session.h"
#include "server/frontends/amqp10/termini.h"

namespace leveret::server::amqp10 {
namespace {

// A link with the distribution mode "copy". It shows the messages that are ready when it first gets
// credit, in the order of delivery. It is no consumer, so the queue does not change, whatever
// outcomes the client sends.
class BrowserLink final : public OutgoingLink {
 public:
  BrowserLink(Session& session, const wire::Attach& attach) : OutgoingLink(session, attach) {}

  ErrorResult check_access() const override {
    ErrorResult error;
    if (queue_) client().find_readable_queue(queue_->name(), &error);
    // The next look reports a deleted queue.
    return error && error->code == protocol::ReplyCode::kAccessRefused ? error : std::nullopt;
  }

  bool is_quiet() const override { return !is_waiting_; }

  void describe(Amqp10Details::Session* details) const override {
    OutgoingLink::describe(details);
    details->outgoing.back().queue = queue_->name();
    details->outgoing.back().filters = filters_;
  }

 private:
  static constexpr std::size_t kLookMessagesMax = 256;
  // A link that cannot send keeps only this much memory, and fetches the rest again.
  static constexpr std::uint64_t kKeptBytesMax = 128 * 1024;
  // In units of a WorkBudget. The loop serves others after this much.
  static constexpr std::uint64_t kSliceWork = 2'000'000;
  static constexpr MonotonicMs kPollMsMax = 250;

  void start() override {
    resolve_source(connection(), request(), connection().agreement().container_id,
                   [this](const ResolvedSource& source) {
                     source.error ? fail(*source.error) : check_queue(source);
                   });
  }

  void check_queue(const ResolvedSource& source) {
    if (const auto error =
            config::parse_consumer_rule({}, protocol::FieldTable(source.arguments), &rule_))
      return fail(*error);
    inspect_queue(connection(), *source.queue, [this, source](const InspectedQueue& found) {
      if (found.error) return fail(*found.error);
      if (found.is_stream) {
        return fail(
            Error{condition::kNotImplemented,
                  "a stream cannot be browsed; add the filter rabbitmq:stream-offset-spec"});
      }
      queue_ = source.queue;
      filters_ = source.filters;
      wire::Attach attach = answer();
      attach.source = source.answer();
      sends_settled_ = attach.snd_settle_mode != wire::SenderSettleMode::kUnsettled;
      accept(attach);
    });
  }

  void on_flow(const wire::Flow& flow) override {
    owes_drain_ = flow.drain;
    if (flow.echo && !flow.drain) send_flow();
    if (!is_waiting_) check_and_send();
  }

  // The permission may be withdrawn at any time, and only consumers are cancelled then.
  void check_and_send() {
    connection().with_permissions([this] {
      is_waiting_ = false;
      if (const auto refusal = check_access()) return fail(*refusal);
      send_batch();
    });
  }

  void send_batch() {
    std::uint64_t work = 0;
    while (is_attached() && credit() > 0 && !batch_.empty()) {
      if (work > kSliceWork || !has_room()) return go_on_after(1);
      const queue::Entry entry = std::move(batch_.back());
      batch_.pop_back();
      if (is_selected(entry, &work)) show(entry);
    }
    if (!is_attached()) return;
    if (credit() > 0 && !is_at_end_) return look();
    shrink_batch();
    if (!std::exchange(owes_drain_, false)) return;
    advance(credit());
    send_flow();
  }

  bool has_room() const { return !connection().is_output_full() && session().output().has_room(); }

  bool is_selected(const queue::Entry& entry, std::uint64_t* work) {
    if (entry.expires_at <= connection().loop().now()) return false;
    if (!rule_) return true;
    const auto selected = test_browsed(connection(), *rule_, *entry.message, work);
    if (!selected)
      fail(Error{condition::kResourceLimitExceeded,
                 "the filter exceeds the work limit for a message; simplify it"});
    return selected.value_or(false);
  }

  void show(const queue::Entry& entry) {
    const auto pieces = encode_for(*this, *entry.message,
                                   {entry.redelivered, entry.delivery_count, entry.plain_returns});
    if (!pieces) return;
    // No unacked delivery has this tag, so an outcome finds nothing to settle.
    send({*pieces, &entry.message, session().consumers().next_tag(), sends_settled_});
  }

  void shrink_batch() {
    std::uint64_t bytes = 0;
    const auto dropped =
        std::find_if(batch_.rbegin(), batch_.rend(), [&](const queue::Entry& entry) {
          return (bytes += queue::memory_of(*entry.message)) > kKeptBytesMax;
        });
    if (dropped == batch_.rend()) return;
    // All entries of a batch have the cursor's priority.
    cursor_.after = MessageSeq(dropped->seq.value - 1);
    batch_.erase(batch_.begin(), dropped.base());
    batch_.shrink_to_fit();
  }

  // Waits for at least `time`, and until the client has room. Only consumers are told about that.
  void go_on_after(MonotonicMs time) {
    is_waiting_ = true;
    if (!has_room()) shrink_batch();
    Loop& loop = connection().loop();
    loop.call_at(loop.now() + time, [this, alive = weak_from_this(), time](Loop&) {
      if (alive.expired() || !is_attached()) return;
      if (!has_room() && credit() > 0) return go_on_after(std::min(2 * time, kPollMsMax));
      defer([this] { check_and_send(); });
    });
  }

  // The connection goes on meanwhile, because a selector may pass many pages.
  void look() {
    is_waiting_ = true;
    const auto answered = [this,
                           alive = weak_from_this()](const std::optional<BrowsedBatch>& found) {
      if (alive.expired() || !is_attached()) return;
      if (!found)
        return fail(
            Error{condition::kResourceDeleted, "queue '" + queue_->name() + "' was deleted"});
      batch_.assign(found->entries.rbegin(), found->entries.rend());
      cursor_ = found->next;
      is_at_end_ = found->is_end;
      constexpr MonotonicMs kAfterReadErrorMs = 1000;
      if (!found->read_error.empty()) return go_on_after(kAfterReadErrorMs);
      defer([this] { check_and_send(); });
    };
    browse_queue(connection(), *queue_, cursor_, kLookMessagesMax, answered);
  }

  std::optional<ReadableQueue> queue_;
  std::shared_ptr<const config::rule::Expression> rule_;
  std::vector<Amqp10Details::Filter> filters_;
  std::vector<queue::Entry> batch_;  // the next one is last
  queue::Cursor cursor_;             // behind the batch
  bool sends_settled_ = true;
  bool is_waiting_ = false;  // for a look or a timer
  bool is_at_end_ = false;
  bool owes_drain_ = false;
};

}  // namespace

std::shared_ptr<Link> make_browser_link(Session& session, const wire::Attach& attach) {
  return asks_to_browse(attach) ? std::make_shared<BrowserLink>(session, attach) : nullptr;
}

}  // namespace leveret::server::amqp10
