#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

// The packets that an MQTT client sends, as values. All views point into the decoded bytes.
namespace leveret::protocol::mqtt {

// The protocol level of CONNECT.
enum class Version : std::uint8_t { k31 = 3, k311 = 4, k5 = 5 };

enum class PacketType : std::uint8_t {
  kConnect = 1,
  kConnack,
  kPublish,
  kPuback,
  kPubrec,
  kPubrel,
  kPubcomp,
  kSubscribe,
  kSuback,
  kUnsubscribe,
  kUnsuback,
  kPingreq,
  kPingresp,
  kDisconnect,
  kAuth,
};

// MQTT 5's reason codes. The encoder maps them to what older versions can say.
enum class Reason : std::uint8_t {
  kSuccess = 0x00,
  kGrantedQos1 = 0x01,
  kGrantedQos2 = 0x02,
  kDisconnectWithWill = 0x04,
  kNoMatchingSubscribers = 0x10,
  kNoSubscriptionExisted = 0x11,
  kUnspecifiedError = 0x80,
  kMalformedPacket = 0x81,
  kProtocolError = 0x82,
  kImplementationError = 0x83,
  kUnsupportedVersion = 0x84,
  kClientIdNotValid = 0x85,
  kBadUserOrPassword = 0x86,
  kNotAuthorized = 0x87,
  kServerUnavailable = 0x88,
  kServerShuttingDown = 0x8B,
  kBadAuthenticationMethod = 0x8C,
  kKeepAliveTimeout = 0x8D,
  kSessionTakenOver = 0x8E,
  kTopicFilterInvalid = 0x8F,
  kTopicNameInvalid = 0x90,
  kPacketIdNotFound = 0x92,
  kReceiveMaximumExceeded = 0x93,
  kTopicAliasInvalid = 0x94,
  kPacketTooLarge = 0x95,
  kQuotaExceeded = 0x97,
  kAdministrativeAction = 0x98,
};

inline bool is_failure(Reason reason) {
  return reason >= Reason::kUnspecifiedError;
}

// Why a packet is refused. `text` is a literal. It converts to false if there is no fault.
struct Fault {
  Reason reason = Reason::kSuccess;
  const char* text = "";

  explicit operator bool() const { return reason != Reason::kSuccess; }
};

enum class PropertyId : std::uint8_t {
  kPayloadFormat = 1,
  kMessageExpiry = 2,
  kContentType = 3,
  kResponseTopic = 8,
  kCorrelationData = 9,
  kSubscriptionId = 11,
  kSessionExpiry = 17,
  kAssignedClientId = 18,
  kServerKeepAlive = 19,
  kAuthenticationMethod = 21,
  kAuthenticationData = 22,
  kRequestProblemInformation = 23,
  kWillDelay = 24,
  kRequestResponseInformation = 25,
  kReasonString = 31,
  kReceiveMaximum = 33,
  kTopicAliasMaximum = 34,
  kTopicAlias = 35,
  kUserProperty = 38,
  kMaximumPacketSize = 39,
};

// One property. An integer is in `number`, a string in `text`, and a pair in `text` and `value`.
struct Property {
  PropertyId id = PropertyId::kUserProperty;
  std::uint32_t number = 0;
  std::string_view text = {};
  std::string_view value = {};
};

// The largest variable byte integer, which limits the size of a packet and a subscription id.
inline constexpr std::uint32_t kVarintMax = 268'435'455;
inline constexpr std::size_t kStringMax = UINT16_MAX;

// An application message, from PUBLISH or from the will of CONNECT.
struct Publish {
  std::string_view topic = {};  // empty if `alias` stands for it
  std::string_view payload = {};
  std::string_view properties = {};  // valid, and without their length; see next_property()
  std::uint16_t id = 0;
  std::uint16_t alias = 0;
  std::uint8_t qos = 0;
  bool retain = false;
  bool dup = false;
};

struct Connect {
  Version version = Version::k311;
  // Mosquitto's extension before MQTT 5: the client is a broker. It wants the retain flags as they
  // were published, and does not want its own messages.
  bool is_bridge = false;
  bool clean_start = false;
  bool has_authentication_method = false;
  std::uint16_t keep_alive_s = 0;
  std::uint16_t receive_max = UINT16_MAX;
  std::uint16_t topic_alias_max = 0;
  std::uint32_t packet_max = UINT32_MAX;
  std::uint32_t session_expiry_s = 0;
  std::uint32_t will_delay_s = 0;
  std::string_view client_id;
  std::optional<std::string_view> user;
  std::optional<std::string_view> password;
  std::optional<Publish> will;
};

// PUBACK, PUBREC, PUBREL or PUBCOMP.
struct Ack {
  std::uint16_t id = 0;
  Reason reason = Reason::kSuccess;
};

enum class RetainHandling : std::uint8_t { kAlways, kIfNew, kNever };

struct SubscriptionOptions {
  std::uint8_t qos = 0;
  bool no_local = false;
  bool retain_as_published = false;
  RetainHandling retain_handling = RetainHandling::kAlways;
  std::uint32_t id = 0;  // 0: none

  bool operator==(const SubscriptionOptions&) const = default;
};

// SUBSCRIBE, or UNSUBSCRIBE with default options.
struct Subscribe {
  struct Entry {
    std::string_view filter;
    SubscriptionOptions options;
  };
  std::uint16_t id = 0;
  std::vector<Entry> entries;
};

struct Disconnect {
  Reason reason = Reason::kSuccess;
  std::optional<std::uint32_t> session_expiry_s;
};

}  // namespace leveret::protocol::mqtt
