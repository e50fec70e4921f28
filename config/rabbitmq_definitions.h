#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/yaml_tree.h"

// What RabbitMQ exports, with rabbitmqctl export_definitions or on its management page.
namespace leveret::config {

// Whether the document has a key that stands in such a file only.
bool is_rabbitmq_export(const YamlNode& root);
// Whether all its keys are sections of definitions, such as queues and users.
bool has_only_definitions(const YamlNode& root);

// Turns them into sections of our own configuration. What cannot be had here is left out, and
// *notices gets a line for each of it; the rest holds. Keys among `own_keys` stay as they are.
void adopt_rabbitmq_definitions(YamlNode* root, const std::string& file,
                                std::span<const std::string_view> own_keys,
                                std::vector<std::string>* notices);

}  // namespace leveret::config
