#pragma once

#include "server/tools/ctl/command_table.h"

namespace leveret::ctl {

// The sections of the command table. Each stands at the end of the file with its handlers.
CommandGroup diagnosis_commands();
CommandGroup message_commands();
CommandGroup discarded_message_commands();
CommandGroup queue_commands();
CommandGroup retained_message_commands();
CommandGroup connection_commands();
CommandGroup mqtt_and_stomp_commands();
CommandGroup user_commands();
CommandGroup vhost_commands();
CommandGroup policy_commands();
CommandGroup parameter_commands();
CommandGroup federation_commands();
CommandGroup definition_commands();
CommandGroup health_commands();
CommandGroup cluster_commands();
CommandGroup upgrade_commands();
CommandGroup node_commands();
CommandGroup shell_commands();
CommandGroup plugin_commands();

Command consume_command();
Command delete_exchange_command();
Command find_messages_command();
Command publish_command();
Command reload_command();
Command unbind_command();

// Handlers that are not in the file of their section.
void evaluate_expression(const Invocation& call);
void list_alarms(const Invocation& call);
void print_cluster_status(const Invocation& call);
void print_listeners(const Invocation& call);
void print_node_status(const Invocation& call);
void run_demo(const Invocation& call);
void run_tail(const Invocation& call);
void run_top(const Invocation& call);
void take_backup(const Invocation& call);

// Posts to the path, and waits until the local broker has exited.
void stop_and_wait(const Invocation& call, std::string_view path);

}  // namespace leveret::ctl
