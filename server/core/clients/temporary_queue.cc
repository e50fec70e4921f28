#include "server/core/clients/temporary_queue.h"

#include <utility>

#include "server/core/clients/questions.h"
#include "server/core/control/queue_deletion.h"

namespace leveret::server {

void delete_temporary_queue(Connection& connection, const std::string& name, bool if_unused,
                            std::function<void()> then) {
  const DeleteQueue wanted{connection.client().vhost_name(), name, connection.id(), if_unused};
  ask_control<QueueDeleted>(
      connection,
      [wanted](Control& control, const Reply<QueueDeleted>& reply) {
        delete_queue(control, wanted, reply);
      },
      [then = std::move(then)](const QueueDeleted&) { then(); });
}

void abandon_temporary_queue(const Connection& connection, const std::string& name) {
  const DeleteQueue wanted{connection.client().vhost_name(), name, connection.id()};
  send_to_control(connection.loop(), [wanted, user = connection.client().user()](Control& control) {
    const Turn::Acting acting(control.turn, user);
    delete_queue(control, wanted, [](Loop&, const QueueDeleted&) {});
  });
}

}  // namespace leveret::server
