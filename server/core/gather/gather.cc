#include "server/core/gather/gather.h"

#include <algorithm>
#include <utility>

#include "protocol/big_endian.h"
#include "queue/message/message_editor.h"
#include "server/core/gather/reply_json.h"

namespace leveret::server {
namespace {

// The objects that a gather shares with others, and its entry in the table, approximately.
constexpr std::uint64_t kGatherOverheadBytes = 256;

// FieldTableBuilder would allocate for each answer, so the three entries are copied from a template
// whose values are then overwritten.
void append_answer_headers(std::uint32_t expected, std::uint32_t received, std::string* entries) {
  static const std::string kTemplate = protocol::FieldTableBuilder()
                                           .int32(kGatherExpectedHeader, 0)
                                           .int32(kGatherReceivedHeader, 0)
                                           .boolean(kGatherCompleteHeader, false)
                                           .take();
  constexpr std::size_t kLengthAndType = 2;
  *entries += kTemplate;
  char* at = entries->data() + entries->size() - kTemplate.size();
  at = protocol::store_u32(at + kLengthAndType + kGatherExpectedHeader.size(), expected);
  protocol::store_u32(at + kLengthAndType + kGatherReceivedHeader.size(), received);
  entries->back() = expected == received ? 1 : 0;
}

}  // namespace

std::uint64_t Gather::bytes() const {
  std::uint64_t sum = sizeof(Gather) + kGatherOverheadBytes + request_.requester->reply_to.size() +
                      request_.sent_properties.size() + array_.capacity() + score_.text.size();
  if (request_.correlation_id) sum += request_.correlation_id->size();
  sum += responders_.bucket_count() * sizeof(GatherResponder);
  if (chosen_) sum += chosen_->footprint();
  if (const GatherRanking* ranking = request_.options.ranking.get()) {
    sum += 3 * ranking->text.size() +
           ranking->field->path.capacity() * sizeof(config::rule::Field::Step);
  }
  return sum;
}

bool Gather::reserve(const GatherLimits& limits) {
  return count_charge_.set(1, limits.gathers, limits) &&
         byte_charge_.set(bytes(), limits.bytes, limits);
}

void Gather::start(std::size_t queues, MonotonicMs now) {
  const GatherOptions& options = request_.options;
  expected_ = options.replies != 0 ? options.replies : static_cast<std::uint32_t>(queues);
  deadline_ = now + options.timeout_ms;
  if (request_.sent_properties.empty()) return;
  std::string().swap(request_.sent_properties);
  byte_charge_.set(bytes());
}

bool Gather::note_responder(const queue::Message& reply) {
  if (request_.options.replies != 0) return true;
  const auto address = parse_gather_address(reply.routing_key()).value_or(GatherAddress());
  const GatherResponder responder = address.responder.value_or(kUnknownResponder);
  // A request that was only browsed or traced names no queue.
  return responder == kUnknownResponder || responders_.insert(responder).second;
}

bool Gather::add(const queue::MessageRef& reply, const GatherLimits& limits,
                 exchange::MessageFields& fields) {
  const GatherOptions& options = request_.options;
  if (options.first) {
    chosen_ = reply;
  } else if (options.ranking != nullptr) {
    ReplyScore score = score_reply(*options.ranking, *reply, fields);
    if (!chosen_ || is_better_score(*options.ranking, score, score_)) {
      chosen_ = reply;
      score_ = std::move(score);
    }
  } else if (!add_to_array(*reply, limits)) {
    return false;
  }
  ++received_;
  // A reply that exceeds the memory limit is kept, because the gather then ends and frees it.
  return !is_complete() && byte_charge_.set(bytes(), limits.bytes, limits);
}

bool Gather::add_to_array(const queue::Message& reply, const GatherLimits& limits) {
  if (array_.empty()) {
    // The replies to one request are usually alike, so a few small ones need only one allocation.
    constexpr std::size_t kKeysBytes = 96;
    constexpr std::size_t kFirstCapacityMax = 2048;
    const std::size_t element = reply.properties().size() + reply.body().size() + kKeysBytes;
    array_.reserve(std::min(element * std::min(expected_, 4U), kFirstCapacityMax));
  }
  array_ += array_.empty() ? '[' : ',';
  // One byte is needed for the closing bracket.
  if (append_reply_json(reply, std::max<std::uint64_t>(limits.answer_bytes, 1) - 1, &array_))
    return true;
  array_.pop_back();
  return false;
}

queue::MessageRef Gather::take_answer(std::string* headers) {
  protocol::BasicProperties properties;
  queue::Message::Parts parts;
  parts.routing_key = request_.requester->reply_to;
  std::string_view body;
  headers->clear();
  if (chosen_) {
    properties = queue::MessageView(*chosen_);
    if (properties.headers) append_without_gather_headers(*properties.headers, headers);
    parts.persistent = chosen_->persistent();
    parts.priority = chosen_->priority();
    parts.expiration_ms = chosen_->expiration_ms();
    body = chosen_->body();
  } else {
    parts.persistent = request_.persistent;
    if (parts.persistent) properties.delivery_mode = 2;
    if (request_.options.answers_with_array()) {
      properties.content_type = "application/json";
      array_ += array_.empty() ? "[]" : "]";
      body = array_;
    }
  }
  append_answer_headers(expected_, received_, headers);
  properties.headers = protocol::FieldTable(*headers);
  properties.correlation_id = request_.correlation_id;
  const std::string encoded = protocol::encode_properties(properties);
  parts.properties = encoded;
  return queue::Message::create(parts, body, chosen_ ? chosen_->trailer() : "");
}

queue::MessageRef request_as_sent(const Gather& gather, const queue::Message& message) {
  return queue::rebuilt(message, {.properties = gather.request().sent_properties});
}

}  // namespace leveret::server
