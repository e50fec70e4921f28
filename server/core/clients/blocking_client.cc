#include "server/core/clients/blocking_client.h"

#include <future>
#include <initializer_list>
#include <type_traits>
#include <utility>

#include "protocol/limits.h"
#include "protocol/properties.h"
#include "server/core/clients/questions.h"
#include "server/core/clients/request_connection.h"
#include "server/core/control/routes/binding_replacement.h"
#include "server/core/durability/turn_journal.h"
#include "server/runtime/loop/call.h"
#include "server/runtime/net/client_stream.h"

namespace leveret::server {

namespace {

// An AMQP client could neither repeat nor undo a declaration that does not fit into a frame.
void require_fits_frame(std::uint32_t frame_max, std::initializer_list<std::string_view> fields) {
  // The frame's header and end, the method's ids, a reserved field, flags and the table's size.
  std::size_t bytes = protocol::kFrameOverhead + 10;
  for (const std::string_view field : fields) bytes += field.size() + 1;
  if (bytes <= frame_max) return;
  throw std::invalid_argument("frame_too_large: the arguments must fit into frame_max, which is " +
                              std::to_string(frame_max) + " bytes");
}

}  // namespace

// Used on the loop only. It outlives the waiting thread, which may give up before the loop answers.
struct BlockingClient::CloseNotice {
  void set(const protocol::AmqpError& why) {
    error = why;
    if (fail_pending_call) std::exchange(fail_pending_call, nullptr)(why);
  }

  ErrorResult error;  // why the broker has closed the connection
  std::function<void(const protocol::AmqpError&)> fail_pending_call;
};

BlockingClient::BlockingClient(Loops& loops, const Identity& user, const std::string& host,
                               const std::string& vhost, std::chrono::milliseconds timeout)
    : id_(next_internal_connection_id()),
      loop_(loops.at(static_cast<std::uint16_t>(id_.value % loops.count()))),
      timeout_(timeout),
      close_notice_(std::make_shared<CloseNotice>()) {
  const auto on_closed = std::bind_front(&CloseNotice::set, close_notice_);
  loop_.post([id = id_, user, host, on_closed](Loop& loop) {
    if (loop.loops().stopping()) return on_closed(shutdown_error());
    connections_of(loop).accept(
        std::make_shared<RequestConnection>(loop, id, internal_peer(id, host), user, on_closed));
  });
  struct Opened {
    ErrorResult error;
    std::uint32_t frame_max = 0;
  };
  try {
    frame_max_ = call<Opened>([vhost](RequestConnection& connection, const auto& then) {
                   const std::uint32_t frame_max = request_frame_max(connection.settings().limits);
                   connection.client().open_vhost(vhost, "management API",
                                                  [then, frame_max](const ErrorResult& error) {
                                                    then({error, frame_max});
                                                  });
                 }).frame_max;
  } catch (...) {
    abort();
    throw;
  }
}

BlockingClient::~BlockingClient() {
  abort();
}

void BlockingClient::abort() {
  loop_.post([id = id_](Loop& loop) {
    if (auto* connection = connections_of(loop).find_as<RequestConnection>(id)) connection->abort();
  });
}

template <typename Result>
Result BlockingClient::call(Operation<Result> operation) {
  const auto promise = std::make_shared<std::promise<Result>>();
  std::future<Result> answer = promise->get_future();
  loop_.post(
      [id = id_, operation = std::move(operation), promise, notice = close_notice_](Loop& loop) {
        // Every result begins with its error.
        const auto fail = [promise](const protocol::AmqpError& why) { promise->set_value({why}); };
        if (notice->error) return fail(*notice->error);
        notice->fail_pending_call = fail;
        const Callback<Result> then = [&loop, promise, notice](const Result& result) {
          if (!std::exchange(notice->fail_pending_call, nullptr)) return;
          // The journal records of the operation are written before the caller hears of it.
          journal_of(loop).write();
          promise->set_value(result);
        };
        auto* connection = connections_of(loop).find_as<RequestConnection>(id);
        connection->run([connection, operation, then] { operation(*connection, then); });
      });
  const auto deadline = std::chrono::steady_clock::now() + timeout_;
  Result result = await_future(answer, [&] {
    if (loop_.loops().ended()) throw std::runtime_error("the broker is shutting down");
    if (std::chrono::steady_clock::now() >= deadline) throw TimedOut("timed out");
  });
  if constexpr (std::is_same_v<Result, ErrorResult>) {
    if (result) throw OperationRefused(*result);
  } else {
    if (result.error) throw OperationRefused(*result.error);
  }
  return result;
}

void BlockingClient::declare_exchange(const ExchangeDeclaration& wanted) {
  require_fits_frame(frame_max_, {wanted.name, wanted.type, wanted.arguments});
  call<ErrorResult>([wanted](RequestConnection& connection, const auto& then) {
    connection.client().declare_exchange(wanted, then);
  });
}

void BlockingClient::delete_exchange(const std::string& name, bool if_unused) {
  call<ErrorResult>([name, if_unused](RequestConnection& connection, const auto& then) {
    connection.client().delete_exchange(name, if_unused, then);
  });
}

void BlockingClient::change_binding(const exchange::Binding& binding, bool add) {
  if (add)
    require_fits_frame(
        frame_max_, {binding.source, binding.destination, binding.routing_key, binding.arguments});
  call<ErrorResult>([binding, add](RequestConnection& connection, const auto& then) {
    connection.client().change_binding(binding, add, then, /*by_management=*/true);
  });
}

void BlockingClient::replace_binding(const exchange::Binding& old,
                                     const exchange::Binding& wanted) {
  require_fits_frame(frame_max_,
                     {wanted.source, wanted.destination, wanted.routing_key, wanted.arguments});
  call<ErrorResult>([old, wanted](RequestConnection& connection, const auto& then) {
    for (const exchange::Binding* binding : {&old, &wanted}) {
      if (const ErrorResult refusal = connection.client().access().bind(*binding))
        return then(refusal);
    }
    BindingChange change;
    change.vhost = connection.client().vhost_name();
    change.connection = connection.id();
    change.binding = wanted;
    const auto question = [old, change](Control& control, const Reply<ErrorResult>& reply) {
      server::replace_binding(control, old, change, reply);
    };
    ask_control<ErrorResult>(connection, question, then);
  });
}

void BlockingClient::declare_queue(const QueueDeclaration& wanted) {
  require_fits_frame(frame_max_, {wanted.name, wanted.arguments});
  call<ClientContext::DeclaredQueue>([wanted](RequestConnection& connection, const auto& then) {
    // Asking for the counts also restarts the queue's x-expires.
    connection.client().declare_queue(wanted, /*with_counts=*/true, then);
  });
}

std::uint64_t BlockingClient::delete_queue(const DeleteQueue& wanted) {
  const auto operation = [wanted](RequestConnection& connection, const auto& then) {
    connection.client().delete_queue(wanted, then);
  };
  return call<QueueDeleted>(operation).ready;
}

std::uint64_t BlockingClient::purge_queue(const std::string& name, bool keep) {
  const auto operation = [name, keep](RequestConnection& connection, const auto& then) {
    connection.client().purge_queue(name, keep, then);
  };
  return call<ClientContext::Purged>(operation).count;
}

void BlockingClient::pause_queue(const std::string& name, bool paused) {
  call<ErrorResult>([name, paused](RequestConnection& connection, const auto& then) {
    connection.client().pause_queue(name, paused, then);
  });
}

PublishResult BlockingClient::publish(PublishRequest request) {
  // The body may be large, and tasks are copied.
  const auto shared = std::make_shared<PublishRequest>(std::move(request));
  return call<PublishResult>([shared](RequestConnection& connection, const auto& then) {
    connection.publish(std::move(*shared), then);
  });
}

std::optional<queue::Got> BlockingClient::get(const std::string& queue) {
  const auto operation = [queue](RequestConnection& connection, const auto& then) {
    connection.get(queue, then);
  };
  return call<GetResult>(operation).got;
}

void BlockingClient::settle_and_close(SettleKind kind) {
  call<ErrorResult>([kind](RequestConnection& connection, const auto& then) {
    connection.settle(kind);
    connection.close([then] { then(std::nullopt); });
  });
}

}  // namespace leveret::server
