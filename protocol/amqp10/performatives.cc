#include "protocol/amqp10/performatives.h"

#include <concepts>
#include <limits>
#include <type_traits>

#include "protocol/amqp10/composite_layouts.h"
#include "protocol/amqp10/frame.h"
#include "protocol/utf8.h"

namespace leveret::protocol::amqp10 {
namespace {

template <typename T>
concept HasLayout = requires {
  CompositeLayout<T>::kDescriptor;
};

// The highest value of a field that is an unsigned integer on the wire.
template <typename T>
constexpr T kHighestFieldValue = std::numeric_limits<T>::max();
template <>
constexpr SenderSettleMode kHighestFieldValue<SenderSettleMode> = SenderSettleMode::kMixed;
template <>
constexpr ReceiverSettleMode kHighestFieldValue<ReceiverSettleMode> = ReceiverSettleMode::kSecond;
template <>
constexpr SaslCode kHighestFieldValue<SaslCode> = SaslCode::kSysTemp;

void visit_outcome_fields(auto& visitor, auto& state) {
  if (state.kind == DeliveryState::Kind::kRejected) visitor.optional("error", state.error);
  if (state.kind != DeliveryState::Kind::kModified) return;
  visitor.optional("delivery-failed", state.delivery_failed);
  visitor.optional("undeliverable-here", state.undeliverable_here);
  visitor.optional("message-annotations", state.message_annotations, FieldForm::kMap);
}

class CompositeDecoder {
 public:
  explicit CompositeDecoder(const Value& composite) {
    const Value list = composite.inner();
    if (list.type() != Type::kList) fail("list of fields");
    fields_ = list.items();
  }

  // The first field that was missing or invalid, or an empty name.
  std::string_view bad_field() const { return bad_field_; }

  void mandatory(std::string_view name, auto& field, FieldForm form = FieldForm::kImplied) {
    const Value value = fields_.next();
    if (value.is_null() || !read(value, field, form)) fail(name);
  }
  void defaulted(std::string_view name, auto& field, FieldForm form = FieldForm::kImplied) {
    optional(name, field, form);
  }
  void optional(std::string_view name, auto& field, FieldForm form = FieldForm::kImplied) {
    if (fields_.empty()) return;
    const Value value = fields_.next();
    if (!value.is_null() && !read(value, field, form)) fail(name);
  }
  void target_or_coordinator(std::optional<Target>& target,
                             std::optional<Coordinator>& coordinator) {
    if (Items(fields_).next().descriptor() == Descriptor::kCoordinator)
      return optional("target", coordinator);
    optional("target", target);
  }

 private:
  void fail(std::string_view name) {
    if (bad_field_.empty()) bad_field_ = name;
  }

  template <typename T>
  static bool read(const Value& value, T& field, FieldForm) {
    if constexpr (HasLayout<T>) {
      return decode(value, &field);
    } else if constexpr (std::same_as<T, bool> || std::same_as<T, Role>) {
      const auto flag = value.boolean();
      field = static_cast<T>(flag.value_or(false));
      return flag.has_value();
    } else {
      const auto number = value.unsigned_integer();
      if (!number || *number > static_cast<std::uint64_t>(kHighestFieldValue<T>)) return false;
      field = static_cast<T>(*number);
      return true;
    }
  }
  template <typename T>
  static bool read(const Value& value, std::optional<T>& field, FieldForm form) {
    return read(value, field.emplace(), form);
  }
  static bool read(const Value& value, std::string_view& field, FieldForm form) {
    field = value.payload();
    if (form == FieldForm::kBinary) return value.binary() || value.text();
    return value.text() && (form == FieldForm::kText || valid_utf8(field));
  }
  static bool read(const Value& value, Value& field, FieldForm form) {
    field = value;
    return form != FieldForm::kMap || value.type() == Type::kMap;
  }
  static bool read_transactional(const Value& value, DeliveryState& state) {
    Items fields = value.inner().items();
    const auto id = fields.next().binary();
    const Value outcome = fields.next();
    if (value.descriptor() == Descriptor::kDeclared) {
      state.kind = DeliveryState::Kind::kDeclared;
    } else if (!outcome.is_null() && (!read(outcome, state, FieldForm::kImplied) || state.txn_id)) {
      return false;
    }
    state.txn_id = id;
    return id.has_value();
  }
  static bool read(const Value& value, DeliveryState& state, FieldForm) {
    using Kind = DeliveryState::Kind;
    switch (value.descriptor()) {
      case Descriptor::kAccepted:
        state.kind = Kind::kAccepted;
        break;
      case Descriptor::kRejected:
        state.kind = Kind::kRejected;
        break;
      case Descriptor::kReleased:
        state.kind = Kind::kReleased;
        break;
      case Descriptor::kModified:
        state.kind = Kind::kModified;
        break;
      case Descriptor::kReceived:
        state.kind = Kind::kReceived;
        break;
      case Descriptor::kDeclared:
      case Descriptor::kTransactionalState:
        return read_transactional(value, state);
      default:
        return false;
    }
    CompositeDecoder decoder(value);
    visit_outcome_fields(decoder, state);
    return decoder.bad_field().empty();
  }

  Items fields_;
  std::string_view bad_field_;
};

class CompositeEncoder {
 public:
  explicit CompositeEncoder(Writer& writer) : writer_(writer) {}

  void mandatory(std::string_view, const auto& field, FieldForm form = FieldForm::kImplied) {
    for (; absent_fields_ > 0; --absent_fields_) writer_.null();
    write(field, form);
  }
  void defaulted(std::string_view name, const auto& field, FieldForm form = FieldForm::kImplied) {
    mandatory(name, field, form);
  }
  void optional(std::string_view name, const auto& field, FieldForm form = FieldForm::kImplied) {
    if (is_set(field)) return mandatory(name, field, form);
    ++absent_fields_;
  }
  void target_or_coordinator(const std::optional<Target>& target,
                             const std::optional<Coordinator>& coordinator) {
    if (coordinator) return optional("target", coordinator);
    optional("target", target);
  }

 private:
  static Descriptor outcome_descriptor(const DeliveryState& state) {
    switch (state.kind) {
      case DeliveryState::Kind::kAccepted:
        return Descriptor::kAccepted;
      case DeliveryState::Kind::kRejected:
        return Descriptor::kRejected;
      case DeliveryState::Kind::kReleased:
        return Descriptor::kReleased;
      case DeliveryState::Kind::kModified:
        return Descriptor::kModified;
      default:
        return Descriptor::kUnknown;
    }
  }

  static bool is_set(const auto& field) { return static_cast<bool>(field); }
  static bool is_set(std::string_view field) { return !field.empty(); }
  static bool is_set(const Value& field) { return !field.is_null(); }
  static bool is_set(const DeliveryState& state) {
    return state.txn_id || outcome_descriptor(state) != Descriptor::kUnknown;
  }

  template <typename T>
  void write(const T& field, FieldForm) {
    if constexpr (std::is_enum_v<T>) {
      writer_.uint8(static_cast<std::uint8_t>(field));
    } else {
      encode(writer_, field);
    }
  }
  template <typename T>
  void write(const std::optional<T>& field, FieldForm form) {
    write(*field, form);
  }
  void write(bool field, FieldForm) { writer_.boolean(field); }
  void write(Role field, FieldForm) { writer_.boolean(field == Role::kReceiver); }
  void write(std::uint16_t field, FieldForm) { writer_.uint16(field); }
  void write(std::uint32_t field, FieldForm) { writer_.uint32(field); }
  void write(std::uint64_t field, FieldForm) { writer_.uint64(field); }
  void write(const Value& field, FieldForm) { writer_.value(field); }
  void write(std::string_view field, FieldForm form) {
    switch (form) {
      case FieldForm::kSymbol:
        writer_.symbol(field);
        break;
      case FieldForm::kBinary:
        writer_.binary(field);
        break;
      default:
        writer_.string(field);
    }
  }
  void write(const DeliveryState& state, FieldForm) {
    if (!state.txn_id) return write_outcome(state);
    const bool is_declared = state.kind == DeliveryState::Kind::kDeclared;
    const auto list =
        writer_.begin_fields(is_declared ? Descriptor::kDeclared : Descriptor::kTransactionalState);
    writer_.binary(*state.txn_id);
    if (outcome_descriptor(state) != Descriptor::kUnknown) write_outcome(state);
    writer_.end(list);
  }
  void write_outcome(const DeliveryState& state) {
    const auto list = writer_.begin_fields(outcome_descriptor(state));
    CompositeEncoder encoder(writer_);
    visit_outcome_fields(encoder, state);
    writer_.end(list);
  }

  Writer& writer_;
  // They are written as nulls only if another field follows.
  int absent_fields_ = 0;
};

}  // namespace

template <typename Composite>
bool decode(const Value& value, Composite* out, std::string_view* bad_field) {
  std::string_view bad = "descriptor";
  if (value.descriptor() == CompositeLayout<Composite>::kDescriptor) {
    CompositeDecoder decoder(value);
    CompositeLayout<Composite>::visit(decoder, *out);
    bad = decoder.bad_field();
  }
  if (bad_field != nullptr) *bad_field = bad;
  return bad.empty();
}

template <typename Composite>
void encode(Writer& writer, const Composite& composite) {
  const auto list = writer.begin_fields(CompositeLayout<Composite>::kDescriptor);
  CompositeEncoder encoder(writer);
  CompositeLayout<Composite>::visit(encoder, composite);
  writer.end(list);
}

template <typename Composite>
void write_frame(Buffer& out, std::uint16_t channel, const Composite& body,
                 std::size_t payload_bytes) {
  constexpr bool kIsSasl = CompositeLayout<Composite>::kDescriptor >= Descriptor::kSaslMechanisms;
  const std::size_t start =
      begin_frame(out, kIsSasl ? FrameType::kSasl : FrameType::kAmqp, channel);
  Writer writer(out);
  encode(writer, body);
  end_frame(out, start, payload_bytes);
}

#define LEVERET_AMQP10_COMPOSITE(T)                                             \
  template bool decode(const Value&, std::add_pointer_t<T>, std::string_view*); \
  template void encode(Writer&, const T&);                                      \
  template void write_frame(Buffer&, std::uint16_t, const T&, std::size_t)

LEVERET_AMQP10_COMPOSITE(Error);
LEVERET_AMQP10_COMPOSITE(Source);
LEVERET_AMQP10_COMPOSITE(Target);
LEVERET_AMQP10_COMPOSITE(Coordinator);
LEVERET_AMQP10_COMPOSITE(Open);
LEVERET_AMQP10_COMPOSITE(Begin);
LEVERET_AMQP10_COMPOSITE(Attach);
LEVERET_AMQP10_COMPOSITE(Flow);
LEVERET_AMQP10_COMPOSITE(Transfer);
LEVERET_AMQP10_COMPOSITE(Disposition);
LEVERET_AMQP10_COMPOSITE(Detach);
LEVERET_AMQP10_COMPOSITE(End);
LEVERET_AMQP10_COMPOSITE(Close);
LEVERET_AMQP10_COMPOSITE(SaslMechanisms);
LEVERET_AMQP10_COMPOSITE(SaslInit);
LEVERET_AMQP10_COMPOSITE(SaslChallenge);
LEVERET_AMQP10_COMPOSITE(SaslResponse);
LEVERET_AMQP10_COMPOSITE(SaslOutcome);

#undef LEVERET_AMQP10_COMPOSITE

}  // namespace leveret::protocol::amqp10
