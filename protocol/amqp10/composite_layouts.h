#pragma once

#include <cstdint>

#include "protocol/amqp10/performatives.h"

// The fields of each composite in wire order. Decoding and encoding both follow these lists.
// A field is of one of three kinds:
//   mandatory   The field must be present.
//   defaulted   The field may be absent, but is always written.
//   optional    The field may be absent, and is not written if it is zero, false or empty.
namespace leveret::protocol::amqp10 {

// The wire type of a field, where its C++ type leaves that open.
enum class FieldForm : std::uint8_t {
  kImplied,
  kName,  // a string that must be UTF-8
  kText,  // any string
  kSymbol,
  kBinary,
  kMap,
};

template <typename Composite>
struct CompositeLayout;

template <>
struct CompositeLayout<Error> {
  static constexpr Descriptor kDescriptor = Descriptor::kError;
  static void visit(auto& visitor, auto& self) {
    visitor.defaulted("condition", self.condition, FieldForm::kSymbol);
    visitor.optional("description", self.description, FieldForm::kText);
    visitor.optional("info", self.info, FieldForm::kMap);
  }
};

template <>
struct CompositeLayout<Source> {
  static constexpr Descriptor kDescriptor = Descriptor::kSource;
  static void visit(auto& visitor, auto& self) {
    visitor.optional("address", self.address, FieldForm::kName);
    visitor.optional("durable", self.durable);
    visitor.optional("expiry-policy", self.expiry_policy, FieldForm::kSymbol);
    visitor.optional("timeout", self.timeout_s);
    visitor.optional("dynamic", self.dynamic);
    visitor.optional("dynamic-node-properties", self.dynamic_node_properties, FieldForm::kMap);
    visitor.optional("distribution-mode", self.distribution_mode, FieldForm::kSymbol);
    visitor.optional("filter", self.filter, FieldForm::kMap);
    visitor.optional("default-outcome", self.default_outcome);
    visitor.optional("outcomes", self.outcomes);
    visitor.optional("capabilities", self.capabilities);
  }
};

template <>
struct CompositeLayout<Target> {
  static constexpr Descriptor kDescriptor = Descriptor::kTarget;
  static void visit(auto& visitor, auto& self) {
    visitor.optional("address", self.address, FieldForm::kName);
    visitor.optional("durable", self.durable);
    visitor.optional("expiry-policy", self.expiry_policy, FieldForm::kSymbol);
    visitor.optional("timeout", self.timeout_s);
    visitor.optional("dynamic", self.dynamic);
    visitor.optional("dynamic-node-properties", self.dynamic_node_properties, FieldForm::kMap);
    visitor.optional("capabilities", self.capabilities);
  }
};

template <>
struct CompositeLayout<Coordinator> {
  static constexpr Descriptor kDescriptor = Descriptor::kCoordinator;
  static void visit(auto& visitor, auto& self) {
    visitor.optional("capabilities", self.capabilities);
  }
};

template <>
struct CompositeLayout<Open> {
  static constexpr Descriptor kDescriptor = Descriptor::kOpen;
  static void visit(auto& visitor, auto& self) {
    visitor.defaulted("container-id", self.container_id, FieldForm::kName);
    visitor.optional("hostname", self.hostname, FieldForm::kName);
    visitor.defaulted("max-frame-size", self.max_frame_size);
    visitor.defaulted("channel-max", self.channel_max);
    visitor.optional("idle-time-out", self.idle_timeout_ms);
    visitor.optional("outgoing-locales", self.outgoing_locales);
    visitor.optional("incoming-locales", self.incoming_locales);
    visitor.optional("offered-capabilities", self.offered_capabilities);
    visitor.optional("desired-capabilities", self.desired_capabilities);
    visitor.optional("properties", self.properties, FieldForm::kMap);
  }
};

template <>
struct CompositeLayout<Begin> {
  static constexpr Descriptor kDescriptor = Descriptor::kBegin;
  static void visit(auto& visitor, auto& self) {
    visitor.optional("remote-channel", self.remote_channel);
    visitor.mandatory("next-outgoing-id", self.next_outgoing_id);
    visitor.mandatory("incoming-window", self.incoming_window);
    visitor.mandatory("outgoing-window", self.outgoing_window);
    visitor.defaulted("handle-max", self.handle_max);
    visitor.optional("offered-capabilities", self.offered_capabilities);
    visitor.optional("desired-capabilities", self.desired_capabilities);
    visitor.optional("properties", self.properties, FieldForm::kMap);
  }
};

template <>
struct CompositeLayout<Attach> {
  static constexpr Descriptor kDescriptor = Descriptor::kAttach;
  static void visit(auto& visitor, auto& self) {
    visitor.mandatory("name", self.name, FieldForm::kName);
    visitor.mandatory("handle", self.handle);
    visitor.mandatory("role", self.role);
    visitor.defaulted("snd-settle-mode", self.snd_settle_mode);
    visitor.defaulted("rcv-settle-mode", self.rcv_settle_mode);
    visitor.optional("source", self.source);
    visitor.target_or_coordinator(self.target, self.coordinator);
    visitor.optional("unsettled", self.unsettled, FieldForm::kMap);
    visitor.optional("incomplete-unsettled", self.incomplete_unsettled);
    visitor.optional("initial-delivery-count", self.initial_delivery_count);
    visitor.optional("max-message-size", self.max_message_size);
    visitor.optional("offered-capabilities", self.offered_capabilities);
    visitor.optional("desired-capabilities", self.desired_capabilities);
    visitor.optional("properties", self.properties, FieldForm::kMap);
  }
};

template <>
struct CompositeLayout<Flow> {
  static constexpr Descriptor kDescriptor = Descriptor::kFlow;
  static void visit(auto& visitor, auto& self) {
    visitor.optional("next-incoming-id", self.next_incoming_id);
    visitor.mandatory("incoming-window", self.incoming_window);
    visitor.mandatory("next-outgoing-id", self.next_outgoing_id);
    visitor.mandatory("outgoing-window", self.outgoing_window);
    visitor.optional("handle", self.handle);
    visitor.optional("delivery-count", self.delivery_count);
    visitor.optional("link-credit", self.link_credit);
    visitor.optional("available", self.available);
    visitor.optional("drain", self.drain);
    visitor.optional("echo", self.echo);
    visitor.optional("properties", self.properties, FieldForm::kMap);
  }
};

template <>
struct CompositeLayout<Transfer> {
  static constexpr Descriptor kDescriptor = Descriptor::kTransfer;
  static void visit(auto& visitor, auto& self) {
    visitor.mandatory("handle", self.handle);
    visitor.optional("delivery-id", self.delivery_id);
    visitor.optional("delivery-tag", self.delivery_tag, FieldForm::kBinary);
    visitor.optional("message-format", self.message_format);
    visitor.optional("settled", self.settled);
    visitor.optional("more", self.more);
    visitor.optional("rcv-settle-mode", self.rcv_settle_mode);
    visitor.optional("state", self.state);
    visitor.optional("resume", self.resume);
    visitor.optional("aborted", self.aborted);
    visitor.optional("batchable", self.batchable);
  }
};

template <>
struct CompositeLayout<Disposition> {
  static constexpr Descriptor kDescriptor = Descriptor::kDisposition;
  static void visit(auto& visitor, auto& self) {
    visitor.mandatory("role", self.role);
    visitor.mandatory("first", self.first);
    visitor.optional("last", self.last);
    visitor.optional("settled", self.settled);
    visitor.optional("state", self.state);
    visitor.optional("batchable", self.batchable);
  }
};

template <>
struct CompositeLayout<Detach> {
  static constexpr Descriptor kDescriptor = Descriptor::kDetach;
  static void visit(auto& visitor, auto& self) {
    visitor.mandatory("handle", self.handle);
    visitor.optional("closed", self.closed);
    visitor.optional("error", self.error);
  }
};

template <>
struct CompositeLayout<End> {
  static constexpr Descriptor kDescriptor = Descriptor::kEnd;
  static void visit(auto& visitor, auto& self) { visitor.optional("error", self.error); }
};

template <>
struct CompositeLayout<Close> {
  static constexpr Descriptor kDescriptor = Descriptor::kClose;
  static void visit(auto& visitor, auto& self) { visitor.optional("error", self.error); }
};

template <>
struct CompositeLayout<SaslMechanisms> {
  static constexpr Descriptor kDescriptor = Descriptor::kSaslMechanisms;
  static void visit(auto& visitor, auto& self) {
    visitor.mandatory("sasl-server-mechanisms", self.mechanisms);
  }
};

template <>
struct CompositeLayout<SaslInit> {
  static constexpr Descriptor kDescriptor = Descriptor::kSaslInit;
  static void visit(auto& visitor, auto& self) {
    visitor.mandatory("mechanism", self.mechanism, FieldForm::kSymbol);
    visitor.optional("initial-response", self.initial_response, FieldForm::kBinary);
    visitor.optional("hostname", self.hostname, FieldForm::kName);
  }
};

template <>
struct CompositeLayout<SaslChallenge> {
  static constexpr Descriptor kDescriptor = Descriptor::kSaslChallenge;
  static void visit(auto& visitor, auto& self) {
    visitor.defaulted("challenge", self.challenge, FieldForm::kBinary);
  }
};

template <>
struct CompositeLayout<SaslResponse> {
  static constexpr Descriptor kDescriptor = Descriptor::kSaslResponse;
  static void visit(auto& visitor, auto& self) {
    visitor.defaulted("response", self.response, FieldForm::kBinary);
  }
};

template <>
struct CompositeLayout<SaslOutcome> {
  static constexpr Descriptor kDescriptor = Descriptor::kSaslOutcome;
  static void visit(auto& visitor, auto& self) {
    visitor.mandatory("code", self.code);
    visitor.optional("additional-data", self.additional_data, FieldForm::kBinary);
  }
};

}  // namespace leveret::protocol::amqp10
