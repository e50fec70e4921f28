#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "config/model/refusals.h"
#include "config/model/router_binding.h"
#include "protocol/base/crypto.h"
#include "protocol/base/url.h"
#include "protocol/base/words.h"
#include "server/core/clients/consume/topic_subscription.h"
#include "server/core/clients/names.h"
#include "server/core/clients/queue_inspection.h"
#include "server/core/clients/store_state.h"
#include "server/frontends/amqp10/source_filters.h"
#include "server/frontends/amqp10/termini.h"
#include "server/frontends/amqp10/terminus_resolver.h"

namespace leveret::server::amqp10 {
namespace {

// Returns "amqp10-subscription-CONTAINER:NAME". Both parts are percent-encoded, so that different
// subscriptions never have the same queue. A global subscription has an empty container.
std::string subscription_queue(std::string_view container, std::string_view name, bool durable) {
  constexpr std::size_t kKeptBytes = 190;
  std::string queue = std::string(kSubscriptionPrefix) + percent_encode(container) + ":" +
                      percent_encode(name) + (durable ? "" : ":volatile");
  if (queue.size() <= UINT8_MAX) return queue;
  return queue.substr(0, kKeptBytes) + "#" + encode_hex(sha256(queue));
}

class SourceResolver final : public TerminusResolver {
 public:
  SourceResolver(Connection& connection, const protocol::amqp10::Attach& attach,
                 std::string_view container_id, Callback<ResolvedSource> then)
      : TerminusResolver(connection, attach), container_id_(container_id), then_(std::move(then)) {}

 private:
  using Address = protocol::amqp10::Address;
  using Value = protocol::amqp10::Value;

  void start() override {
    if (!attach_.source) return recover_subscription();
    source_ = *attach_.source;
    filters_ = read_source_filters(source_.filter);
    if (filters_.error) return fail(*filters_.error);
    const std::string_view mode = source_.distribution_mode;
    if (!mode.empty() && mode != "move" && mode != "copy")
      return fail(make_error(protocol::ReplyCode::kNotImplemented,
                             "the distribution mode must be 'move' or 'copy'"));
    const std::string_view text = source_.address.value_or("");
    if (source_.dynamic)
      return text.empty() ? make_queue()
                          : fail(bad_address_error(text, "none for a dynamic source"));
    const bool is_topic = has_topic_capability(source_.capabilities);
    const auto address = parse_node_address(text, is_topic);
    if (address && address->names_queue()) return find_queue(*address);
    if (!address || address->exchange.empty() || (address->is_v2 && !is_topic))
      return fail(bad_address_error(text, "/queues/NAME, or a topic"));
    topic_ = {address->exchange, address->key, filters_.rule};
    subscribe();
  }

  // The error for filters that only a stream accepts.
  ErrorResult refusal_unless_stream() const {
    if (filters_.stream_arguments.empty()) return filters_.left_out;
    return config::precondition_error("the filters rabbitmq:stream-* need a stream as the source");
  }

  // Queues.

  void make_queue() {
    if (has_topic_capability(source_.capabilities))
      return fail(make_error(protocol::ReplyCode::kNotImplemented,
                             "only a dynamic target can create a temporary topic"));
    declare_temporary("", [this] {
      chosen_address_ = protocol::amqp10::queue_address(queue_);
      source_.distribution_mode = "move";
      check_queue();
    });
  }

  void find_queue(const Address& address) {
    queue_ = address.key;
    // A link that will be refused must not leave a queue behind.
    if (address.kind == Address::Kind::kQueue || refusal_unless_stream()) return check_queue();
    if (const auto refusal = client().access().read_queue(queue_)) return fail(*refusal);
    declare_if_missing(source_.durable != 0, source_.capabilities, [this] { check_queue(); });
  }

  // Subscriptions.

  void subscribe() {
    if (const auto refusal = refusal_unless_stream()) return fail(*refusal);
    if (const auto refusal = check_topic(client(), *topic_)) return fail(*refusal);
    is_durable_ = source_.durable != 0 && source_.expiry_policy == "never";
    const bool is_shared = source_.capabilities.contains("shared");
    is_exclusive_ = is_durable_ && !is_shared;
    if (is_durable_ && !topic_->rule.empty() && !may_store_trailers(connection_.loop()))
      return wait_for_format();
    if (is_durable_ || is_shared)
      return look_up(source_.capabilities, [this] { resume_or_replace(); });
    // Permissions that were written for RabbitMQ expect amq.gen, but no router can have that name.
    const bool is_server_named =
        topic_->rule.empty() && !has_topic_capability(source_.capabilities);
    if (queue_.empty() && !is_server_named) queue_ = random_name(kSubscriptionPrefix);
    declare_temporary(queue_, [this] { bind(); });
  }

  // An older release would drop the binding with the rule, so the store must have a format that it
  // refuses. A new cluster needs a few seconds to learn which formats its nodes read.
  void wait_for_format() {
    constexpr MonotonicMs kStepMs = 200;
    constexpr MonotonicMs kWaitMsMax = 10'000;
    waited_ms_ += kStepMs;
    if (waited_ms_ > kWaitMsMax) {
      return fail(config::precondition_error(
          "cannot store a selector until every cluster node and warm "
          "standby has connected with a release that reads it, and max_store_format allows it"));
    }
    connection_.pause_for(kStepMs,
                          [go_on = before([this] { subscribe(); })] { go_on(std::nullopt); });
  }

  // The links of a shared subscription are called NAME or NAME|ANYTHING.
  void look_up(const Value& capabilities, Step next) {
    const bool is_shared = capabilities.contains("shared");
    const bool is_global = is_shared && capabilities.contains("global");
    queue_ = subscription_queue(is_global ? std::string_view() : container_id_,
                                is_shared ? split_at(attach_.name, '|').first : attach_.name,
                                is_durable_);
    if (const auto refusal = client().access().read_queue(queue_)) return fail(*refusal);
    find_subscription(connection_, queue_,
                      [this, go_on = before(std::move(next))](const SubscribedTopics& found) {
                        existing_ = found;
                        go_on(std::nullopt);
                      });
  }

  // A link without a source resumes a durable subscription as it is. JMS unsubscribes by closing
  // such a link.
  void recover_subscription() {
    is_durable_ = true;
    look_up(attach_.desired_capabilities, [this] {
      if (existing_.empty()) {
        return fail(make_error(
            protocol::ReplyCode::kNotFound,
            "the link has no source, and there is no durable subscription '" + queue_ + "'"));
      }
      topic_ = existing_.front();
      chosen_address_ = protocol::amqp10::exchange_address(topic_->exchange, topic_->key);
      filters_.accepted = filter_set_of_rule(topic_->rule);
      source_ = {.address = chosen_address_,
                 .durable = 1,
                 .expiry_policy = "never",
                 .distribution_mode = "copy"};
      check_queue();
    });
  }

  // As JMS asks, a subscription with another topic or selector starts empty.
  void resume_or_replace() {
    if (std::ranges::find(existing_, *topic_) != existing_.end())
      return is_durable_ ? check_queue() : declare_subscription();
    if (const auto refusal = check_subscribe(client(), queue_, *topic_)) return fail(*refusal);
    if (existing_.empty()) return declare_subscription();
    delete_subscription(connection_, queue_, before([this] {
                          existing_.clear();
                          declare_subscription();
                        }));
  }

  void declare_subscription() {
    // Auto-delete does not cover a client that leaves before its consumer has started.
    constexpr std::int32_t kUnusedMs = 300'000;
    QueueDeclaration wanted;
    wanted.name = queue_;
    wanted.durable = is_durable_;
    wanted.auto_delete = !is_durable_;
    if (!is_durable_)
      wanted.arguments = protocol::FieldTableBuilder().int32("x-expires", kUnusedMs).take();
    declare(wanted, [this] { bind(); });
  }

  void bind() {
    if (existing_.empty()) existing_.push_back(*topic_);
    subscribe_queue(connection_, queue_, *topic_, before([this] { check_queue(); }));
  }

  // The last steps of all sources.

  void check_queue() {
    ErrorResult refusal;
    readable_ = client().find_readable_queue(queue_, &refusal);
    if (refusal) return fail(*refusal);
    // The queue may hold messages of each topic that it is bound to.
    for (const SubscribedTopic& topic : existing_) {
      if ((refusal = check_topic(client(), topic))) return fail(*refusal);
    }
    if (!is_durable_ && !refusal_unless_stream()) return finish();
    inspect_queue(connection_, *readable_,
                  [this, go_on = before([this] { finish(); })](const InspectedQueue& queue) {
                    if (queue.error || queue.is_stream) return go_on(queue.error);
                    if (const auto unfit = refusal_unless_stream()) return go_on(unfit);
                    if (queue.has_exclusive_consumer || (is_exclusive_ && queue.has_consumers))
                      return go_on(subscription_in_use_error(queue_, client().vhost_name()));
                    go_on(std::nullopt);
                  });
  }

  void finish() {
    ResolvedSource result{std::nullopt, readable_, filters_.stream_arguments, is_exclusive_};
    if (topic_) {
      const auto source = client().vhost()->routes->find_exchange(topic_->exchange);
      if (source && has_topics(source->type)) {
        result.topic = std::make_shared<exchange::Binding>(exchange::Binding{
            .source = topic_->exchange, .destination = queue_, .routing_key = topic_->key});
      }
    } else if (!filters_.rule.empty()) {
      result.arguments +=
          protocol::FieldTableBuilder().string(config::kRuleArgument, filters_.rule).take();
    }
    result.owned = is_durable_ ? OwnedQueue{.name = queue_, .is_durable = true} : owned_;
    result.filters = filters_.details;
    source_.filter = Value::of(filters_.accepted);
    if (!owned_.name.empty()) describe_temporary(&source_);
    protocol::amqp10::Writer writer(result.encoded_answer);
    encode(writer, source_);
    then_(result);
  }

  void answer_error(const protocol::AmqpError& error) override { then_({error}); }

  const std::string container_id_;
  const Callback<ResolvedSource> then_;
  protocol::amqp10::Source source_;  // becomes the answer
  SourceFilters filters_;
  std::optional<ReadableQueue> readable_;
  // These are for a subscription.
  std::optional<SubscribedTopic> topic_;
  SubscribedTopics existing_;
  MonotonicMs waited_ms_ = 0;
  bool is_durable_ = false;
  bool is_exclusive_ = false;
};

}  // namespace

protocol::amqp10::Source ResolvedSource::answer() const {
  protocol::amqp10::Source source;
  std::ignore = decode(protocol::amqp10::Value::of(encoded_answer), &source);
  return source;
}

void resolve_source(Connection& connection, const protocol::amqp10::Attach& attach,
                    std::string_view container_id, Callback<ResolvedSource> then) {
  std::make_shared<SourceResolver>(connection, attach, container_id, std::move(then))->run();
}

bool asks_to_browse(const protocol::amqp10::Attach& attach) {
  const auto& source = attach.source;
  // A stream keeps its messages in any case, and only a stream accepts those filters.
  if (!source || source->distribution_mode != "copy" || has_stream_filter(source->filter))
    return false;
  const auto address =
      parse_node_address(source->address.value_or(""), has_topic_capability(source->capabilities));
  return address && address->names_queue();
}

}  // namespace leveret::server::amqp10
