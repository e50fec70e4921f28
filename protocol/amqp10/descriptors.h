#pragma once

#include <cstdint>
#include <string_view>

namespace leveret::protocol::amqp10 {

// The numeric descriptors of described types. A peer may send any other number.
enum class Descriptor : std::uint64_t {
  kOpen = 0x10,
  kBegin = 0x11,
  kAttach = 0x12,
  kFlow = 0x13,
  kTransfer = 0x14,
  kDisposition = 0x15,
  kDetach = 0x16,
  kEnd = 0x17,
  kClose = 0x18,
  kError = 0x1d,
  kReceived = 0x23,
  kAccepted = 0x24,
  kRejected = 0x25,
  kReleased = 0x26,
  kModified = 0x27,
  kSource = 0x28,
  kTarget = 0x29,
  kDeleteOnClose = 0x2b,
  kDeleteOnNoLinks = 0x2c,
  kDeleteOnNoMessages = 0x2d,
  kDeleteOnNoLinksOrMessages = 0x2e,
  kCoordinator = 0x30,
  kDeclare = 0x31,
  kDischarge = 0x32,
  kDeclared = 0x33,
  kTransactionalState = 0x34,
  kSaslMechanisms = 0x40,
  kSaslInit = 0x41,
  kSaslChallenge = 0x42,
  kSaslResponse = 0x43,
  kSaslOutcome = 0x44,
  kHeader = 0x70,
  kDeliveryAnnotations = 0x71,
  kMessageAnnotations = 0x72,
  kProperties = 0x73,
  kApplicationProperties = 0x74,
  kData = 0x75,
  kAmqpSequence = 0x76,
  kAmqpValue = 0x77,
  kFooter = 0x78,
  kSqlFilter = 0x120,
  kPropertiesFilter = 0x173,
  kApplicationPropertiesFilter = 0x174,
  kNoLocalFilter = 0x468c00000003,
  kSelectorFilter = 0x468c00000004,
  // The value is not described, or its descriptor is neither a number nor a known symbol.
  kUnknown = UINT64_MAX,
};

// Translates a symbolic descriptor such as "amqp:open:list".
Descriptor descriptor_named(std::string_view symbol);
// The symbolic descriptor, or "unknown".
std::string_view name_of(Descriptor descriptor);

}  // namespace leveret::protocol::amqp10
