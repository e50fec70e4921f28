#include "server/reload/setting_changes.h"

#include <filesystem>
#include <fmt/format.h>

#include "config/restart_only.h"
#include "config/yaml/yaml_sections.h"
#include "protocol/base/words.h"
#include "server/core/alarms/alarms.h"
#include "server/core/durability/data_directory.h"
#include "server/runtime/process/memory.h"
#include "server/runtime/process/memory_plan.h"

namespace leveret::server {

namespace {

void warn_of_new_alarms(const std::string& data_dir, const config::Limits& old,
                        const config::Limits& fresh, ReloadReport* report) {
  constexpr std::uint64_t kMegabyte = 1'000'000;
  std::error_code unknown;
  const std::uint64_t free =
      std::filesystem::space(data_dir.empty() ? default_data_directory() : data_dir, unknown)
          .available;
  const std::uint64_t disk_limit = Alarms::disk_limit_of(fresh);
  if (disk_limit > Alarms::disk_limit_of(old) && disk_limit > free)
    report->add(
        "warning",
        fmt::format(
            "publishers will be blocked: limits.disk_free_limit is {} MB, and {} MB are free",
            disk_limit / kMegabyte, free / kMegabyte));
  const std::uint64_t watermark = plan_memory(fresh, available_memory()).watermark;
  const std::uint64_t used = resident_memory();
  if (watermark < plan_memory(old, available_memory()).watermark && watermark < used)
    report->add("warning", fmt::format("publishers will be blocked: limits.memory_watermark is {} "
                                       "MB, and the broker uses {} MB",
                                       watermark / kMegabyte, used / kMegabyte));
}

}  // namespace

void report_setting_changes(const config::Settings& started_with,
                            const config::Configuration& running,
                            const config::Configuration& fresh, bool lists_sections,
                            ReloadReport* report) {
  const auto restart_keys = config::changed_for_restart(started_with, fresh.settings);
  for (const std::string& key : restart_keys) report->add("restart", key);
  auto before = running.sections;
  auto after = fresh.sections;
  for (const auto& [key, section] : before) after.try_emplace(key);
  for (const auto& [key, section] : after) {
    if (before[key].digest == section.digest || key == "listeners" || has_word(restart_keys, key))
      continue;
    if (!config::is_definition_section(key)) {
      report->add("change", fmt::format("setting '{}': {}", key,
                                        config::describe_section_change(before[key], section)));
    } else if (lists_sections) {
      report->add("change", "section '" + key + "'");
    }
  }
  warn_of_new_alarms(started_with.data_dir, running.settings.limits, fresh.settings.limits, report);
}

}  // namespace leveret::server
