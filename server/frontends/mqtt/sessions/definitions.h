#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/core/control/control.h"
#include "server/frontends/mqtt/sessions/names.h"

// MQTT sessions as definitions: a queue, one binding for each subscription, and a ledger for QoS 2.
// The caller checks the permissions. See names.h for the names.
namespace leveret::server::mqtt {

struct SessionTerms {
  std::string vhost;
  std::string client_id;
  ConnectionId connection = {};
  bool clean_start = false;
  bool quorum = false;  // the type of a new queue
  // 0: the session ends with its connection, so no new one is stored. UINT32_MAX: it never expires.
  std::uint32_t expiry_s = 0;
  ErrorResult refusal_if_present = {};
};

struct SessionQueues {
  ErrorResult error = {};
  std::optional<QueueId> queue = {};
  std::optional<QueueId> ledger = {};
  // These two are set by open_session() only.
  bool resumed = false;
  std::vector<exchange::Binding> bindings = {};
};

// Deletes, resumes or creates the stored session, as a CONNECT packet asks. This function and
// change_session() do nothing once the connection has ended, because its successor may have the
// session by then.
void open_session(Control& control, const SessionTerms& terms, const Reply<SessionQueues>& reply);
// Gives a stored session a new expiry interval. With 0, the session is deleted.
void set_session_expiry(Control& control, const SessionTerms& terms, const Reply<Done>& reply);

struct SessionChange {
  std::string vhost;
  std::string client_id;
  ConnectionId connection;
  bool is_stored = false;  // otherwise an exclusive queue is created if there is none
  bool needs_ledger = false;
  bool quorum = false;  // the type of a new group's queue
  // From the MQTT exchange to the queues of shared subscriptions. Missing groups are created.
  std::vector<exchange::Binding> groups = {};
  // To the session's queue.
  std::vector<exchange::Binding> bind = {};
  std::vector<exchange::Binding> unbind = {};
};

// Makes all changes in one transaction. After an error, the subscriptions are unchanged.
void change_session(Control& control, const SessionChange& change,
                    const Reply<SessionQueues>& reply);

// The rules for the queues of sessions, ledgers and shared subscriptions.
const ManagedQueues& session_rules();

}  // namespace leveret::server::mqtt
