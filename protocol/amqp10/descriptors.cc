#include "protocol/amqp10/descriptors.h"

#include <utility>

namespace leveret::protocol::amqp10 {
namespace {

constexpr std::pair<Descriptor, std::string_view> kDescriptorNames[] = {
    {Descriptor::kOpen, "amqp:open:list"},
    {Descriptor::kBegin, "amqp:begin:list"},
    {Descriptor::kAttach, "amqp:attach:list"},
    {Descriptor::kFlow, "amqp:flow:list"},
    {Descriptor::kTransfer, "amqp:transfer:list"},
    {Descriptor::kDisposition, "amqp:disposition:list"},
    {Descriptor::kDetach, "amqp:detach:list"},
    {Descriptor::kEnd, "amqp:end:list"},
    {Descriptor::kClose, "amqp:close:list"},
    {Descriptor::kError, "amqp:error:list"},
    {Descriptor::kReceived, "amqp:received:list"},
    {Descriptor::kAccepted, "amqp:accepted:list"},
    {Descriptor::kRejected, "amqp:rejected:list"},
    {Descriptor::kReleased, "amqp:released:list"},
    {Descriptor::kModified, "amqp:modified:list"},
    {Descriptor::kSource, "amqp:source:list"},
    {Descriptor::kTarget, "amqp:target:list"},
    {Descriptor::kDeleteOnClose, "amqp:delete-on-close:list"},
    {Descriptor::kDeleteOnNoLinks, "amqp:delete-on-no-links:list"},
    {Descriptor::kDeleteOnNoMessages, "amqp:delete-on-no-messages:list"},
    {Descriptor::kDeleteOnNoLinksOrMessages, "amqp:delete-on-no-links-or-messages:list"},
    {Descriptor::kCoordinator, "amqp:coordinator:list"},
    {Descriptor::kDeclare, "amqp:declare:list"},
    {Descriptor::kDischarge, "amqp:discharge:list"},
    {Descriptor::kDeclared, "amqp:declared:list"},
    {Descriptor::kTransactionalState, "amqp:transactional-state:list"},
    {Descriptor::kSaslMechanisms, "amqp:sasl-mechanisms:list"},
    {Descriptor::kSaslInit, "amqp:sasl-init:list"},
    {Descriptor::kSaslChallenge, "amqp:sasl-challenge:list"},
    {Descriptor::kSaslResponse, "amqp:sasl-response:list"},
    {Descriptor::kSaslOutcome, "amqp:sasl-outcome:list"},
    {Descriptor::kHeader, "amqp:header:list"},
    {Descriptor::kDeliveryAnnotations, "amqp:delivery-annotations:map"},
    {Descriptor::kMessageAnnotations, "amqp:message-annotations:map"},
    {Descriptor::kProperties, "amqp:properties:list"},
    {Descriptor::kApplicationProperties, "amqp:application-properties:map"},
    {Descriptor::kData, "amqp:data:binary"},
    {Descriptor::kAmqpSequence, "amqp:amqp-sequence:list"},
    {Descriptor::kAmqpValue, "amqp:amqp-value:*"},
    {Descriptor::kFooter, "amqp:footer:map"},
    {Descriptor::kSqlFilter, "amqp:sql-filter"},
    {Descriptor::kPropertiesFilter, "amqp:properties-filter"},
    {Descriptor::kApplicationPropertiesFilter, "amqp:application-properties-filter"},
    {Descriptor::kNoLocalFilter, "apache.org:no-local-filter:list"},
    {Descriptor::kSelectorFilter, "apache.org:selector-filter:string"},
};

}  // namespace

Descriptor descriptor_named(std::string_view symbol) {
  for (const auto& [descriptor, name] : kDescriptorNames) {
    if (name == symbol) return descriptor;
  }
  return Descriptor::kUnknown;
}

std::string_view name_of(Descriptor descriptor) {
  for (const auto& [known, name] : kDescriptorNames) {
    if (known == descriptor) return name;
  }
  return "unknown";
}

}  // namespace leveret::protocol::amqp10
