#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/amqp10/conditions.h"
#include "protocol/amqp10/value.h"
#include "protocol/amqp10/writer.h"
#include "protocol/base/buffer.h"

// The frame bodies of AMQP 1.0 and SASL, and the composite types inside them. Fields have the
// order, names and defaults of the specification. They are views, also when they are written.
// Maps and "multiple" fields are Values: to send one, write it to a string and use Value::of().
namespace leveret::protocol::amqp10 {

enum class Role : std::uint8_t { kSender, kReceiver };
enum class SenderSettleMode : std::uint8_t { kUnsettled, kSettled, kMixed };
enum class ReceiverSettleMode : std::uint8_t { kFirst, kSecond };
enum class SaslCode : std::uint8_t { kOk, kAuth, kSys, kSysPerm, kSysTemp };

struct Error {
  std::string_view condition{};
  std::string_view description{};  // a peer's description may be invalid UTF-8
  Value info{};
};

// An outcome, or another state of a delivery.
struct DeliveryState {
  enum class Kind : std::uint8_t {
    kNone,
    kAccepted,
    kRejected,
    kReleased,
    kModified,
    kDeclared,
    // Its fields are not decoded, and it is written as kNone.
    kReceived,
  };
  Kind kind = Kind::kNone;
  // For kRejected.
  std::optional<Error> error{};
  // For kModified.
  bool delivery_failed = false;
  bool undeliverable_here = false;
  Value message_annotations{};
  // For kDeclared. With any other kind, this makes it the outcome of a transactional-state.
  std::optional<std::string_view> txn_id{};
};

struct Source {
  std::optional<std::string_view> address{};
  std::uint32_t durable = 0;
  // Any text is accepted, because RabbitMQ's JavaScript client sends "LINK_DETACH".
  std::string_view expiry_policy = "session-end";
  std::uint32_t timeout_s = 0;
  bool dynamic = false;
  Value dynamic_node_properties{};
  std::string_view distribution_mode{};
  Value filter{};
  DeliveryState default_outcome{};
  Value outcomes{};
  Value capabilities{};
};

struct Target {
  std::optional<std::string_view> address{};
  std::uint32_t durable = 0;
  std::string_view expiry_policy = "session-end";
  std::uint32_t timeout_s = 0;
  bool dynamic = false;
  Value dynamic_node_properties{};
  Value capabilities{};
};

// The target of a link that controls transactions.
struct Coordinator {
  Value capabilities{};
};

struct Open {
  std::string_view container_id{};
  std::string_view hostname{};
  std::uint32_t max_frame_size = UINT32_MAX;
  std::uint16_t channel_max = UINT16_MAX;
  std::uint32_t idle_timeout_ms = 0;
  Value outgoing_locales{};
  Value incoming_locales{};
  Value offered_capabilities{};
  Value desired_capabilities{};
  Value properties{};
};

struct Begin {
  std::optional<std::uint16_t> remote_channel{};
  std::uint32_t next_outgoing_id = 0;
  std::uint32_t incoming_window = 0;
  std::uint32_t outgoing_window = 0;
  std::uint32_t handle_max = UINT32_MAX;
  Value offered_capabilities{};
  Value desired_capabilities{};
  Value properties{};
};

struct Attach {
  std::string_view name{};
  std::uint32_t handle = 0;
  Role role = Role::kSender;
  SenderSettleMode snd_settle_mode = SenderSettleMode::kMixed;
  ReceiverSettleMode rcv_settle_mode = ReceiverSettleMode::kFirst;
  std::optional<Source> source{};
  // These two share a field, so at most one is set.
  std::optional<Target> target{};
  std::optional<Coordinator> coordinator{};
  Value unsettled{};
  bool incomplete_unsettled = false;
  std::optional<std::uint32_t> initial_delivery_count{};
  std::uint64_t max_message_size = 0;  // 0 means no limit
  Value offered_capabilities{};
  Value desired_capabilities{};
  Value properties{};
};

struct Flow {
  std::optional<std::uint32_t> next_incoming_id{};
  std::uint32_t incoming_window = 0;
  std::uint32_t next_outgoing_id = 0;
  std::uint32_t outgoing_window = 0;
  std::optional<std::uint32_t> handle{};
  std::optional<std::uint32_t> delivery_count{};
  std::optional<std::uint32_t> link_credit{};
  std::optional<std::uint32_t> available{};
  bool drain = false;
  bool echo = false;
  Value properties{};
};

struct Transfer {
  std::uint32_t handle = 0;
  std::optional<std::uint32_t> delivery_id{};
  std::optional<std::string_view> delivery_tag{};
  std::optional<std::uint32_t> message_format{};
  std::optional<bool> settled{};
  bool more = false;
  std::optional<ReceiverSettleMode> rcv_settle_mode{};
  DeliveryState state{};
  bool resume = false;
  bool aborted = false;
  bool batchable = false;
};
// The most that a transfer frame needs besides its payload, with a tag of up to 8 bytes and no
// field after `more`.
inline constexpr std::size_t kTransferOverheadMax = 41;

struct Disposition {
  Role role = Role::kSender;
  std::uint32_t first = 0;
  std::optional<std::uint32_t> last{};
  bool settled = false;
  DeliveryState state{};
  bool batchable = false;
};

struct Detach {
  std::uint32_t handle = 0;
  bool closed = false;
  std::optional<Error> error{};
};

struct End {
  std::optional<Error> error{};
};

struct Close {
  std::optional<Error> error{};
};

struct SaslMechanisms {
  Value mechanisms{};
};

struct SaslInit {
  std::string_view mechanism{};
  std::optional<std::string_view> initial_response{};
  std::string_view hostname{};
};

struct SaslChallenge {
  std::string_view challenge{};
};

struct SaslResponse {
  std::string_view response{};
};

struct SaslOutcome {
  SaslCode code = SaslCode::kOk;
  std::optional<std::string_view> additional_data{};
};

// The templates below exist for all structs of this file except DeliveryState.

// Fills a default-constructed *out. Returns false if the value is another composite, or if a field
// is missing or invalid; *bad_field then names it. Names and addresses must be UTF-8. Integers of
// any type, strings in place of symbols and the reverse, and additional fields are accepted.
template <typename Composite>
[[nodiscard]] bool decode(const Value& value, Composite* out,
                          std::string_view* bad_field = nullptr);

template <typename Composite>
void encode(Writer& writer, const Composite& composite);

// Appends an AMQP or SASL frame. Its size includes `payload_bytes`, which the caller sends next.
template <typename Composite>
void write_frame(Buffer& out, std::uint16_t channel, const Composite& body,
                 std::size_t payload_bytes = 0);

}  // namespace leveret::protocol::amqp10
