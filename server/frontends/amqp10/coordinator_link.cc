#include <memory>
#include <string>
#include <utility>

#include "protocol/amqp10/sections.h"
#include "server/core/clients/outcome_queue.h"
#include "server/frontends/amqp10/connection.h"
#include "server/frontends/amqp10/link_kinds.h"
#include "server/frontends/amqp10/session.h"
#include "server/frontends/amqp10/session_publisher.h"
#include "server/frontends/amqp10/transactions.h"

namespace leveret::server::amqp10 {

namespace {

// A link on which the client declares and discharges transactions (section 4.2).
class CoordinatorLink final : public IncomingLink {
 public:
  CoordinatorLink(Session& session, const wire::Attach& attach)
      : IncomingLink(session, attach, kRequestBytesMax) {}

 private:
  static constexpr std::uint64_t kRequestBytesMax = 4096;
  static constexpr std::size_t kUnansweredMax = 256;

  struct Answer {
    IncomingDelivery request;
    Transactions::Id declared = 0;
    MaybeError error = {};
  };

  void start() override;
  void release(Ending ending, const std::function<void()>& done) override;
  bool is_coordinator() const override { return true; }
  bool takes_more() override { return answers_.size() < kUnansweredMax; }
  void on_message(const IncomingDelivery& delivery) override;

  void declare(std::uint64_t number, wire::Items fields);
  void discharge(std::uint64_t number, wire::Items fields);
  void commit(std::uint64_t number, Transactions::Id id);
  void conclude(std::uint64_t number, MaybeError error, Transactions::Id declared = 0);

  // Clients send the next declare right after a discharge, and expect the answers in that order.
  OutcomeQueue<Answer> answers_;
};

void CoordinatorLink::start() {
  std::string capabilities;
  wire::Writer(capabilities)
      .symbols({"amqp:local-transactions", "amqp:multi-txns-per-ssn", "amqp:multi-ssns-per-txn"});
  wire::Attach attach = answer();
  attach.coordinator = {wire::Value::of(capabilities)};
  accept(attach);
}

void CoordinatorLink::release(Ending /*ending*/, const std::function<void()>& done) {
  connection().transactions().roll_back_all_of(*this);
  connection().after_outcomes(done);
}

void CoordinatorLink::on_message(const IncomingDelivery& delivery) {
  wire::Sections sections;
  if (const wire::MessageError invalid = wire::parse_sections(delivery.payload, &sections))
    return fail(Error{condition::kDecodeError, std::string(*invalid)});
  const wire::Value body = sections.body_value();
  const std::uint64_t number = answers_.add({{delivery.id, delivery.settled, {}}});
  if (body.descriptor() == wire::Descriptor::kDeclare) return declare(number, body.inner().items());
  if (body.descriptor() == wire::Descriptor::kDischarge)
    return discharge(number, body.inner().items());
  conclude(number,
           Error{condition::kDecodeError, "a coordinator takes only declare and discharge"});
}

void CoordinatorLink::declare(std::uint64_t number, wire::Items fields) {
  if (!fields.next().is_null())
    return conclude(number,
                    Error{condition::kNotImplemented,
                          "distributed transactions are not supported; declare without global-id"});
  if (const Transactions::Id id = connection().transactions().declare(*this); id != 0)
    return conclude(number, std::nullopt, id);
  conclude(number, Error{condition::kResourceLimitExceeded,
                         "a connection may have " + std::to_string(Transactions::kOpenMax) +
                             " open transactions at most"});
}

void CoordinatorLink::discharge(std::uint64_t number, wire::Items fields) {
  const Transactions::Id id = connection().transactions().find(fields.next().binary().value_or(""));
  if (id == 0) return conclude(number, unknown_transaction_error());
  const wire::Value fails = fields.next();
  if (!fails.is_null() && !fails.boolean())
    return conclude(
        number, Error{condition::kDecodeError, "the field fail of a discharge must be a boolean"});
  if (!fails.boolean().value_or(false)) return commit(number, id);
  connection().transactions().roll_back(id);
  conclude(number, std::nullopt);
}

void CoordinatorLink::commit(std::uint64_t number, Transactions::Id id) {
  Transactions& transactions = connection().transactions();
  if (transactions.pauses_for_deletion(id, [this, number, id] { commit(number, id); })) return;
  Commit work;
  if (MaybeError error = transactions.prepare(id, &work)) return conclude(number, std::move(error));
  session().publisher().commit(std::move(work), [this, self = weak_from_this(),
                                                 number](bool accepted) {
    if (self.expired()) return;
    conclude(number, accepted
                         ? MaybeError()
                         : rollback_error(
                               "a queue is at its length limit, or the messages cannot be stored"));
  });
}

void CoordinatorLink::conclude(std::uint64_t number, MaybeError error, Transactions::Id declared) {
  using Kind = wire::DeliveryState::Kind;
  Answer& concluded = answers_.settle(number);
  concluded.error = std::move(error);
  concluded.declared = declared;
  for (; answers_.ready() != nullptr; answers_.pop()) {
    const Answer& next = *answers_.ready();
    if (next.error && next.request.settled) {
      fail(*next.error);
    } else if (next.error) {
      settle(next.request, {Kind::kRejected, connection().to_wire(next.error)});
    } else if (next.declared != 0) {
      const std::string id = Transactions::to_wire(next.declared);
      settle(next.request, {.kind = Kind::kDeclared, .txn_id = id});
    } else {
      settle(next.request, {Kind::kAccepted});
    }
  }
}

}  // namespace

std::shared_ptr<Link> make_coordinator_link(Session& session, const wire::Attach& attach) {
  return std::make_shared<CoordinatorLink>(session, attach);
}

}  // namespace leveret::server::amqp10
