#pragma once

#include <functional>
#include <string>

#include "server/core/clients/connection.h"
#include "server/core/control/routes/topic_subscriptions.h"

// A client's operations on the subscriptions of control/routes/topic_subscriptions.h. They call
// back and throw as the operations of ClientContext do.
namespace leveret::server {

// Checks that the exchange exists, and that the user may receive this topic from it.
ErrorResult check_topic(const ClientContext& client, const SubscribedTopic& topic);
// Checks what subscribe_queue() needs in addition.
ErrorResult check_subscribe(const ClientContext& client, const std::string& queue,
                            const SubscribedTopic& topic);

void find_subscription(Connection& connection, const std::string& queue,
                       Callback<SubscribedTopics> then);
// REQUIRES: the client has declared the queue, and the rule is valid or empty.
void subscribe_queue(Connection& connection, const std::string& queue, const SubscribedTopic& topic,
                     Callback<ErrorResult> then);
// Gives error 405 while the queue has consumers.
void delete_subscription(Connection& connection, const std::string& queue,
                         Callback<ErrorResult> then);
// For an exclusive or auto-delete queue that the broker has declared for the client. Like the usual
// end of such a queue, this needs no permission. then() also runs if the queue stays.
void delete_temporary_queue(Connection& connection, const std::string& name, bool if_unused,
                            std::function<void()> then);

}  // namespace leveret::server
